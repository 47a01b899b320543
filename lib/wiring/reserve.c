/* reserve.c - sets a declared reserved concurrency, and lifts the undeclared ones that are in its way. setting.c calls it. */
#include <stdlib.h>

#include "wiring/wiring.h"

typedef struct reservation {
    char function[LII_RESOURCE_NAME_SIZE];
    int64_t number;
    int is_lifted;
} reservation;

static void collect_reservation(void *all, const li_function_info *info)
{
    reservation one = { .number = info->reserved_concurrency };

    snprintf(one.function, sizeof one.function, "%s", info->name);
    if (one.number > 0)
        lii_buf_add(all, &one, sizeof one);
}

static lii_option option_of_reservation(const reservation *one)
{
    return (lii_option){ .function = one->function, .which = LI_OPTION_CONCURRENCY, .number = one->number };
}

/* The largest come first, so that small limits, which may protect something, stay. */
static int compare_reservations(const void *one, const void *other)
{
    const reservation *a = one;
    const reservation *b = other;

    if (a->number == b->number)
        return strcmp(a->function, b->function);
    return a->number > b->number ? -1 : 1;
}

/* Lifts stale reservations until the option fits, and puts them back if it never does. */
static li_status displace_reservations(li_engine *engine, const lii_option *option, reservation *all, size_t n,
                                       li_error *err)
{
    li_status status = LI_E_VALIDATION;

    qsort(all, n, sizeof *all, compare_reservations);
    for (size_t i = 0; i < n && status == LI_E_VALIDATION; i++) {
        lii_option old = option_of_reservation(&all[i]);

        if (!lii_option_is_stale(engine, &old))
            continue;
        status = lii_option_reset(engine, &old, err);
        all[i].is_lifted = status == LI_OK;
        if (status == LI_OK)
            status = lii_option_write(engine, option, err);
    }
    for (size_t i = 0; i < n; i++) {
        lii_option old = option_of_reservation(&all[i]);

        if (all[i].is_lifted && (status == LI_OK || lii_option_write(engine, &old, NULL) != LI_OK))
            lii_option_note_end(engine, &old, NULL);
    }
    return status;
}

/* The reservations of an earlier version of the program must not prevent a start that works on a new file. */
li_status lii_reservation_write(li_engine *engine, const lii_option *option, li_error *err)
{
    li_error refusal = LI_ERROR_INIT;
    li_status status = lii_option_write(engine, option, &refusal);
    lii_buf all;

    lii_buf_init(&all, lii_engine_allocator(engine));
    if (status != LI_OK && refusal.detail == LI_DETAIL_RESERVED_MINIMUM)
        li_function_each(engine, NULL, 0, SIZE_MAX, collect_reservation, &all);
    if (all.status != LI_OK)
        status = lii_no_memory(&refusal, "a setting");
    else if (all.len > 0)
        status = displace_reservations(engine, option, (void *)all.data, all.len / sizeof(reservation), &refusal);
    lii_buf_fini(&all);
    if (status != LI_OK)
        lii_error_copy(err, &refusal);
    return status;
}
