/* os_asan.h - finds out whether AddressSanitizer watches this process. The engine then frees invocation objects that it
 * would otherwise use again (engine/invocation/invocation.c). */
#ifndef LII_BASE_OS_ASAN_H
#define LII_BASE_OS_ASAN_H

#if defined(__SANITIZE_ADDRESS__)
#define LII_OS_BUILT_WITH_ASAN 1
#elif defined(__has_feature)
#if __has_feature(address_sanitizer)
#define LII_OS_BUILT_WITH_ASAN 1
#endif
#endif

/* A program with the sanitizer usually links a library that was built without it, hence the weak symbol. It is declared
 * inside the function, because the single-file build makes other declarations static. */
static inline int lii_os_has_asan(void)
{
#if defined(LII_OS_BUILT_WITH_ASAN)
    return 1;
#elif defined(__ELF__)
    extern void weak_asan_init(void) __asm__("__asan_init") __attribute__((weak, visibility("default")));

    return weak_asan_init != 0;
#else
    return 0;
#endif
}

#endif
