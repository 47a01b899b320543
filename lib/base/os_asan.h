/* os_asan.h - finds out whether AddressSanitizer watches this process. The engine then frees invocation objects that it
 * would otherwise use again (engine/invocation/invocation.c). */
#ifndef LII_BASE_OS_ASAN_H
#define LII_BASE_OS_ASAN_H

#if defined(__SANITIZE_ADDRESS__)
#define LII_OS_HAS_ASAN 1
#elif defined(__has_feature)
#if __has_feature(address_sanitizer)
#define LII_OS_HAS_ASAN 1
#endif
#endif

/* A program with the sanitizer usually links a library that was built without it. */
#if !defined(LII_OS_HAS_ASAN) && defined(__ELF__)
extern void lii_os_asan_init(void) __asm__("__asan_init") __attribute__((weak, visibility("default")));
#define LII_OS_HAS_ASAN (lii_os_asan_init != 0)
#endif

#ifndef LII_OS_HAS_ASAN
#define LII_OS_HAS_ASAN 0
#endif

static inline int lii_os_has_asan(void)
{
    return LII_OS_HAS_ASAN;
}

#endif
