/* crontab.c - the error message for a schedule with the five fields of a crontab. It shows the same schedule with AWS's
 * six fields. schedule.c calls it after it has refused an expression.
 *
 * Adding a year is not enough: AWS counts weekdays from 1 instead of 0, and needs a ? in one of the two day fields. */
#include <stdio.h>

#include "base/error.h"
#include "base/slice.h"
#include "schedule/cron.h"
#include "schedule/expression.h"

enum { CRONTAB_FIELD_SIZE = 128, CRONTAB_ADVICE_SIZE = 215 }; /* the advice must fit into li_error.text */

typedef struct crontab {
    char minutes[CRONTAB_FIELD_SIZE];
    char hours[CRONTAB_FIELD_SIZE];
    char days[CRONTAB_FIELD_SIZE];
    char months[CRONTAB_FIELD_SIZE];
    char weekdays[CRONTAB_FIELD_SIZE];
    int is_strict;
    int is_invalid;
    char advice[CRONTAB_ADVICE_SIZE];
} crontab;

/* Returns 0 unless there are five fields, with or without cron( ) around them. */
static int split_crontab(li_slice e, crontab *c)
{
    char text[CRONTAB_FIELD_SIZE];
    char extra;

    if (e.len > 5 && memcmp(e.ptr, "cron(", 5) == 0 && e.ptr[e.len - 1] == ')')
        e = lii_piece(e.ptr + 5, e.len - 6);
    if (e.len == 0 || e.len >= sizeof text)
        return 0;
    for (size_t i = 0; i < e.len; i++)
        if ((unsigned char)e.ptr[i] > '~') /* such as a no-break space, which has a message of its own */
            return 0;
    memcpy(text, e.ptr, e.len);
    text[e.len] = '\0';
    return sscanf(text, "%127s %127s %127s %127s %127s %c", c->minutes, c->hours, c->days, c->months, c->weekdays,
                  &extra) == 5;
}

static void advise(crontab *c, const char *text)
{
    size_t at = strlen(c->advice);

    if (strlen(text) < sizeof c->advice - at)
        memcpy(c->advice + at, text, strlen(text) + 1);
    else
        c->is_invalid = 1;
}

static void advise_expression(crontab *c, const char *days, const char *weekdays)
{
    char text[6 * CRONTAB_FIELD_SIZE];
    lii_cron cron = { 0 };

    snprintf(text, sizeof text, "cron(%s %s %s %s %s *)", c->minutes, c->hours, days, c->months, weekdays);
    if (lii_cron_read(lii_slice(text, LI_Z), strlen("cron("), strlen(text) - 1, c->is_strict, 0, &cron, NULL) != LI_OK)
        c->is_invalid = 1;
    advise(c, text);
}

/* Names mean the same in both forms. An invalid field gives no name, and thus an invalid expression. */
static void advise_weekdays(crontab *c)
{
    static const char names[7][4] = { "SUN", "MON", "TUE", "WED", "THU", "FRI", "SAT" };
    unsigned set = lii_cron_crontab_weekdays(lii_slice(c->weekdays, LI_Z));
    char list[32] = "";
    size_t len = 0;

    for (unsigned day = 0; day < 7; day++) {
        int follows = day > 0 && (set & (1u << (day - 1)));
        int is_inside_range = follows && (set & (2u << day));

        if (!(set & (1u << day)) || is_inside_range)
            continue;
        if (len > 0)
            list[len++] = follows ? '-' : ',';
        memcpy(list + len, names[day], 3);
        len += 3;
    }
    advise_expression(c, "?", list);
}

/* If both day fields are restricted, a crontab runs when either matches. Implementations differ if one of them begins
 * with a star, so that gets no translation. */
static void translate_crontab(crontab *c)
{
    if (strcmp(c->weekdays, "*") == 0 || strcmp(c->weekdays, "?") == 0) {
        advise_expression(c, strcmp(c->days, "?") == 0 ? "*" : c->days, "?");
    } else if (strcmp(c->days, "?") == 0) { /* a crontab has no ?, so only the year is missing */
        advise_expression(c, "?", c->weekdays);
        advise(c, ", in which weekday 1 is Sunday");
    } else if (strcmp(c->days, "*") == 0) {
        advise_weekdays(c);
    } else if (c->days[0] == '*' || c->weekdays[0] == '*') {
        c->is_invalid = 1;
    } else {
        advise(c, "two schedules, ");
        advise_expression(c, c->days, "?");
        advise(c, " and ");
        advise_weekdays(c);
        advise(c, ", which both run if a day matches both");
    }
}

void lii_crontab_explain(li_slice e, int is_strict, li_error *err)
{
    static const char rules[] = "cron requires six fields: minutes hours day-of-month month day-of-week year, as in "
                                "cron(0 3 ? * MON *); one day field must be ?, and weekday 1 is Sunday";
    crontab c = { .is_strict = is_strict, .advice = "cron requires six fields, but this has five; write " };

    if (!lii_error_has_text(err) || !split_crontab(e, &c))
        return;
    if (!strchr("*0123456789", c.minutes[0]))
        return;
    translate_crontab(&c);
    lii_expression_wrong(e, (size_t)err->offset, c.is_invalid ? rules : c.advice, err);
}
