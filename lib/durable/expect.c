/* expect.c - whose turn is next, as far as one can tell: whoever followed the last time will follow again, as often as
 * not.
 *
 * Of many that sleep, one that wakes has left the processor's caches. What its turn needs is asked for while those
 * before it have theirs. */
#include "base/fetch.h"
#include "durable/live.h"

static void fetch(const void *from, size_t len)
{
    size_t i;

    for (i = 0; i < len; i += LII_LINE)
        lii_fetch_own((const void *)((uintptr_t)from + i));
}

/* Where all that the next one needs lies is known when its own lines are here: these are asked for a turn before. */
static void fetch_ahead(const lii_turn *next)
{
    enum { OWN = offsetof(lii_live, x.pause.asked_ms) - offsetof(lii_live, turn), NEW_EVENTS = 384, FIRST_CALLS = 128 };

    fetch(next->next, OWN);
    fetch(next->waits, sizeof(lii_operation));
    fetch(next->memory, NEW_EVENTS);
    fetch(next->root, LII_LINE);
    fetch(next->known, FIRST_CALLS);
}

static void leave(lii_turn *t)
{
    t->next->before = t->before;
    t->before->next = t->next;
}

void lii_turn_join_locked(lii_live *l)
{
    lii_durables *r = l->registry;

    l->turn.next = &r->turns;
    l->turn.before = r->turns.before;
    l->turn.before->next = r->turns.before = &l->turn;
}

void lii_turn_begins_locked(lii_live *l)
{
    l->registry->expected = l->turn.next;
    fetch_ahead(l->turn.next);
    leave(&l->turn);
    lii_turn_join_locked(l);
}

void lii_turn_leave_locked(lii_live *l)
{
    if (l->registry->expected == &l->turn)
        l->registry->expected = l->turn.next;
    leave(&l->turn);
}

static lii_live *live_of(const lii_turn *t)
{
    return (lii_live *)((uintptr_t)t - offsetof(lii_live, turn));
}

void lii_turns_each(lii_durables *r, void (*each)(lii_live *live))
{
    lii_turn *t, *next;

    for (t = r->turns.next; t != &r->turns; t = next) {
        next = t->next;
        each(live_of(t));
    }
}

lii_live *lii_expected_locked(lii_durables *r, const li_id *id)
{
    lii_live *l = live_of(r->expected);

    if (r->expected != &r->turns && memcmp(&l->id, id, sizeof *id) == 0)
        return l;
    return NULL;
}
