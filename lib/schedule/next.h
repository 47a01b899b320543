/* next.h - what the triggers that fire by the clock ask of a schedule.
 *
 * This room reads schedule expressions, rate(…), cron(…) and at(…), and says when one comes next, in any time zone. It
 * starts no timer and knows no present time: times are arguments. A schedule does not change once it is made, so that
 * any thread may ask it.
 *
 * The one thing that is kept are time zones by name (zones.c), read from the system's files or from a source that the
 * embedder gives. A lock is held while one is looked up or kept. Callers are the public functions of schedules,
 * lib/trigger and lib/service. */
#ifndef LII_SCHEDULE_NEXT_H
#define LII_SCHEDULE_NEXT_H

#include <lambdainvoke/schedule.h>

/* The first time after after_s; a rate without a start counts from base_s. 0: none. */
int lii_schedule_after(const li_schedule *schedule, int64_t base_s, int64_t after_s, int64_t *next_s);

/* Replaces the local times that a clock change leaves out by one time at that change. Call it before any other use. */
void lii_schedule_fill_gaps(li_schedule *schedule);

/* An instant as RFC 3339 writes it, or as a number of Unix seconds; fractions are cut. 0, or -1. */
int lii_instant_read(li_slice text, int64_t *at_s);

#endif
