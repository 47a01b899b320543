/* empty_methods.h - methods that every source or destination must have, although some have nothing to do in them. The
 * local sources and the connectors put them into their tables. */
#ifndef LII_BASE_EMPTY_METHODS_H
#define LII_BASE_EMPTY_METHODS_H

#include <lambdainvoke/destination.h>
#include <lambdainvoke/source.h>

/* A queue has no position to start from. */
static inline li_status lii_start_nothing(void *self, const li_source_lane *lane, const li_source_position *from)
{
    (void)self;
    (void)lane;
    (void)from;
    return LI_OK;
}

/* A stream records its progress in checkpoints or offsets, and settles no single records. */
static inline li_status lii_settle_nothing(void *self, const li_source_lane *lane, const li_item *const *items,
                                           size_t n, int32_t how, uint64_t delay_ms)
{
    (void)self;
    (void)lane;
    (void)items;
    (void)n;
    (void)how;
    (void)delay_ms;
    return LI_OK;
}

/* For a destination that is registered only so that the engine frees its owner. */
static inline li_status lii_put_nothing(void *self, const li_record *record, li_destination_done done, void *user,
                                        li_error *err)
{
    (void)self;
    (void)record;
    (void)done;
    (void)user;
    (void)err;
    return LI_E_NOTSUP;
}

#endif
