/* admin.c - what is asked for over the API and done by the loop: a reset, an advance of the clock. */
#include <sys/eventfd.h>

#include "server/server.h"

enum { FOLLOW_AGAIN_S = 10 };    /* when the database was not there */
enum { MAX_OLD = 4 };            /* engines that end while another is made */

void admin_reset(void *user, void (*done)(void *done_user, li_status status), void *done_user)
{
    server *h = user;

    if (h->is_persistent) {
        done(done_user, LI_E_CONFLICT);
        return;
    }
    if (atomic_exchange(&h->reset.is_taken, 1)) {
        done(done_user, LI_E_STATE);
        return;
    }
    h->reset.done = done;
    h->reset.user = done_user;
    h->reset.is_due = 1;
    eventfd_write(h->wake_fd, 1);
}

/* Clocks that can be advanced have one loop, and this is called by it. */
void admin_advance(void *user, uint64_t delta_ns, void (*done)(void *done_user, li_status status), void *done_user)
{
    server *h = user;

    if (h->advance.is_taken) {
        done(done_user, LI_E_STATE);
        return;
    }
    h->advance.is_taken = 1;
    h->advance.left_ns = delta_ns;
    h->advance.done = done;
    h->advance.user = done_user;
}

static void advance(server *h)
{
    admin_job *job = &h->advance;
    li_status status = clock_move(h, job->left_ns, &job->left_ns);

    if (status == LI_OK && job->left_ns > 0)
        return;                  /* an external handler holds the clock: go on when it has answered */
    job->is_taken = 0;
    job->done(job->user, status);
}

static void reset(server *h)
{
    void (*done)(void *user, li_status status) = h->reset.done;
    void *user = h->reset.user;
    generation *g = generation_new(h);

    h->reset.is_due = 0;
    h->reset.is_taken = 0;       /* from here on the next one may be asked for */
    if (g)
        generations_switch(h, g);
    done(user, g ? LI_OK : LI_E_NOMEM);
}

li_status admin_cluster(void *user, li_status (*write)(void *to, const char *text, size_t text_len), void *to, li_error *err)
{
    const server *h = user;
    const postgres_part *part = parts_postgres(h);

    return part ? part->cluster(&h->current->store, write, to, err) : LI_E_NOTSUP;
}

li_status admin_metrics(void *user, li_status (*write)(void *to, const char *text, size_t text_len), void *to)
{
    const server *h = user;
    const postgres_part *part = parts_postgres(h);

    return part ? part->metrics(&h->current->store, write, to) : LI_E_NOTSUP;
}

void admin_leave(const server *h)
{
    const postgres_part *part = parts_postgres(h);

    if (part && h->current)
        part->leave(&h->current->store);
}

/* Another host has changed settings: an engine that has read them takes over. What runs in the old one ends there. */
static void follow(server *h)
{
    const postgres_part *part = parts_postgres(h);
    generation *old = h->old;
    time_t now = time(NULL);
    generation *g;
    int n = 0;

    for (; old; old = old->next)
        n++;
    if (n >= MAX_OLD || h->shutdown_phase || now < h->follow_after || !part || !part->is_changed(&h->current->store))
        return;
    log_line(LI_LOG_INFO, "another host has changed settings: they are read again");
    g = generation_new(h);
    if (g) {
        old = h->current;
        generations_switch(h, g);
        old->is_followed = 1;
        generation_count_on(h, old);
    } else {
        h->follow_after = now + FOLLOW_AGAIN_S;
    }
}

void admin_work(server *h)
{
    if (h->is_shared)
        follow(h);
    if (h->advance.is_taken)
        advance(h);
    if (h->reset.is_due)
        reset(h);
}
