/* spawn.c - threads of the library, and which signals they take. */
#include "base/spawn.h"

#include <signal.h>

/* The usual default of glibc, which handlers are written for. The default of musl is 128 KiB. */
enum { STACK_BYTES_MIN = 8 << 20 };

int lii_spawn(pthread_t *thread, void *(*main)(void *), void *argument)
{
    pthread_attr_t attributes;
    sigset_t most, before;
    size_t stack_bytes = 0;
    int failed = pthread_attr_init(&attributes);

    if (failed)
        return failed;
    pthread_attr_getstacksize(&attributes, &stack_bytes);
    if (stack_bytes < STACK_BYTES_MIN)
        pthread_attr_setstacksize(&attributes, STACK_BYTES_MIN);
    sigfillset(&most);
    sigdelset(&most, SIGSEGV);
    sigdelset(&most, SIGBUS);
    sigdelset(&most, SIGFPE);
    sigdelset(&most, SIGILL);
    pthread_sigmask(SIG_SETMASK, &most, &before);
    failed = pthread_create(thread, &attributes, main, argument);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    pthread_attr_destroy(&attributes);
    return failed;
}
