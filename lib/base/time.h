/* time.h - Unix milliseconds as text, without locale or TZ. */
#ifndef LII_BASE_TIME_H
#define LII_BASE_TIME_H

#include <lambdainvoke/types.h>

typedef struct lii_date {
    int32_t year, month, day, hour, minute, second, ms, weekday; /* month, day from 1; weekday 0 Sunday */
} lii_date;

void lii_date_read(uint64_t unix_ms, lii_date *date);
/* The Unix seconds of a date in UTC, in the years 0 to 9999; ms and weekday are ignored. Returns 0, or -1 if a field is out of its range. */
int lii_date_seconds(const lii_date *date, int64_t *seconds);
/* Reads 2026-12-24T12:00:00.5+05:30 or …Z as Unix milliseconds. Returns 0, or -1 if it is no such date. */
int lii_time_read(const char *text, int64_t *ms);
enum { LII_TIME_SIZE = 32 };
void lii_time_ms(uint64_t unix_ms, char out[LII_TIME_SIZE]);     /* 2019-11-14T18:16:05.568Z */
void lii_time_s(uint64_t unix_ms, char out[LII_TIME_SIZE]);      /* 2019-11-14T18:16:05Z */
void lii_time_offset(uint64_t unix_ms, char out[LII_TIME_SIZE]); /* 2019-11-14T18:16:05.568+0000 */

#endif
