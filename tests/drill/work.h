/* work.h - what a handler does in the drill. worker.c calls it, and so do the services that listings.py builds.
 *
 * A job or record contains a name such as item-long-17, whose kind says what the handler does:
 *
 *   long, second   it takes three seconds, or one
 *   held           it runs while the file "hold" exists, or until its job is cancelled
 *   held_200ms     it then takes that time too
 *   late           it takes three seconds (in worker.c, a function with a short timeout, which it ignores)
 *   bad            it fails
 *   bad_slowly     it fails after three seconds
 *   invalid        it gets no_retry while the file "invalid" exists (only in the C++ services of listings.py)
 *   flaky          its first attempt fails
 *   stuck          it fails while the file "stuck" exists
 *   snoozing       it snoozes while the file "snooze" exists (not in the C services of listings.py)
 *   crashing       it kills the process while the file "crash" exists
 *   bad_crashing_3000ms  it does so after that time
 *   stalling       it ignores its timeout while the file "stall" exists (in worker.c, a function with a short timeout)
 *
 * Other kinds succeed at once. All kinds fail while the file "failing" exists. */
#ifndef DRILL_WORK_H
#define DRILL_WORK_H

#include <lambdainvoke/lambdainvoke.h>

enum { NAME_SIZE = 64, TEXT_SIZE = 1500 };

/* Print a line that timeline.py describes. */
void note(const char *event, const char *text);

/* Returns NULL if the environment variable is missing or empty. */
const char *setting(const char *name);

/* Returns NULL if uri is NULL, or has an unknown scheme. */
const li_part *find_part(const char *uri);

int exists(const char *path);
void find_item(li_slice data, char item[NAME_SIZE]);
int must_fail(const char *item, uint32_t attempt);
int must_crash(const char *item);
void begin_item(const char *item);

/* Returns LI_DONE or LI_FAILED. job is NULL for a record, whose handler ignores its timeout. */
int32_t work(const li_invocation *job, li_slice data, uint32_t attempt);

#endif
