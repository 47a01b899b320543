/* spawn.h - threads of the library. */
#ifndef LII_BASE_SPAWN_H
#define LII_BASE_SPAWN_H

#include <pthread.h>

/* Start a thread that leaves every signal to the threads of the application, except for those that a crash of its own code raises:
 * it may call handlers and callbacks, and the application may have something to say when one crashes (REL-49). Its stack has at
 * least 8 MiB. 0, or an errno. */
int lii_spawn(pthread_t *thread, void *(*main)(void *), void *argument);

#endif
