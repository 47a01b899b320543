/* rate.c - what stands between the brackets of rate(…): a number and a unit (TRG-149). */
#include "base/slice.h"
#include "schedule/expression.h"

typedef struct unit {
    const char *one;
    const char *many;
    int64_t seconds;
} unit;

static const char want_value[] = "a rate's value must be a positive integer, as in rate(5 minutes)";
static const unit units[] = { { "minute", "minutes", 60 }, { "hour", "hours", 3600 }, { "day", "days", 86400 } };

/* The digits at *at: a positive integer without sign, fraction or leading zero, and one space behind it. */
static li_status read_value(li_slice e, size_t *at, size_t end, int64_t *value, li_error *err)
{
    size_t i = *at;
    int64_t n = 0;

    if (i == end || e.ptr[i] < '1' || e.ptr[i] > '9')
        return lii_expression_wrong(e, i, want_value, err);
    for (; i < end && e.ptr[i] >= '0' && e.ptr[i] <= '9'; i++) {
        int64_t digit = e.ptr[i] - '0';

        if (n > (INT64_MAX - digit) / 10)
            return lii_expression_wrong(e, *at, "the value is too large", err);
        n = n * 10 + digit;
    }
    *at = i + 1;
    *value = n;
    if (i < end && e.ptr[i] == ' ' && (*at == end || e.ptr[*at] != ' '))
        return LI_OK;
    i += i < end && e.ptr[i] == ' ';         /* the second one is too many */
    return lii_expression_wrong(e, i, i < end && (e.ptr[i] == '.' || e.ptr[i] == ',')
                                          ? want_value :
                                              "the value and the unit must be separated by one space, as in rate(5 minutes)", err);
}

li_status lii_rate_read(li_slice e, size_t at, size_t end, int is_free, int64_t *period_s, li_error *err)
{
    size_t first = at, i;
    int64_t value = 0;
    li_slice word;
    li_status status = read_value(e, &at, end, &value, err);

    if (status != LI_OK)
        return status;
    word = lii_piece(e.ptr + at, end - at);
    for (i = 0; i < sizeof units / sizeof *units; i++) {
        const unit *u = &units[i];
        int is_one = lii_slice_is(word, u->one), is_many = lii_slice_is(word, u->many);

        if (!is_one && !is_many)
            continue;
        if (!is_free && value == 1 && is_many)
            return lii_expression_wrong(e, at, "a value of 1 requires a singular unit: minute, hour or day", err);
        if (!is_free && value > 1 && is_one)
            return lii_expression_wrong(e, at, "a value above 1 requires a plural unit: minutes, hours or days", err);
        if (value > INT64_MAX / u->seconds)
            return lii_expression_wrong(e, first, "the value is too large", err);
        *period_s = value * u->seconds;
        return LI_OK;
    }
    return lii_expression_wrong(e, at, "the unit must be minute, minutes, hour, hours, day or days", err);
}
