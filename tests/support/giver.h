/* giver.h - a handler that gives its answer in pieces, waits where there is no room, and notes what it was told. */
#ifndef TESTS_SUPPORT_GIVER_H
#define TESTS_SUPPORT_GIVER_H

#include "fixture.h"

typedef struct giver {
    const char *data; /* the first piece */
    size_t len;       /* of each */
    size_t step;      /* from a piece to the next; 0: all are the same */
    int n_pieces;
    int n_given;            /* in this run */
    int n_blocked, n_ready; /* times that there was no room; and that there was some again */
    int was_cancelled;      /* at the end */
    li_status last;         /* of the last piece */
} giver;

static inline void give_on(void *user, li_invocation *invocation);

static inline int32_t give_pieces(giver *g, li_invocation *invocation)
{
    for (; g->n_given < g->n_pieces; g->n_given++) {
        g->last = li_invocation_stream(invocation, g->data + (size_t)g->n_given * g->step, g->len);
        if (g->last == LI_E_WOULD_BLOCK) {
            g->n_blocked++;
            ck_assert_int_eq(li_invocation_when_ready(invocation, give_on, g), LI_OK);
            return LI_PENDING;
        }
        if (g->last != LI_OK)
            break;
    }
    g->was_cancelled = li_invocation_is_cancelled(invocation);
    return LI_DONE;
}

static inline void give_on(void *user, li_invocation *invocation)
{
    giver *g = user;

    g->n_ready++;
    if (give_pieces(g, invocation) == LI_DONE)
        li_invocation_respond(invocation, NULL, 0);
}

/* The handler; user is its giver. */
static inline int32_t give(li_invocation *invocation, void *environment, void *user)
{
    giver *g = user;

    (void)environment;
    g->n_given = 0;
    return give_pieces(g, invocation);
}

#endif
