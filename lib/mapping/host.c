/* host.c - what a source is given, and what it says of itself (ESM-39). */
#include "mapping/mapping.h"

static uint64_t host_now_ms(void *host)
{
    return li_engine_now_ms(((li_mapping *)host)->engine);
}

/* This may come late, when the mapping has ended: then nobody is woken, or another that looks and finds nothing. */
static void host_post_event(void *host, int32_t event, const li_source_lane *lane, uint64_t deadline_ms)
{
    li_mapping *m = host;

    (void)lane;
    (void)deadline_ms;
    pthread_mutex_lock(&m->registry->lock);
    if (m->locked.is_live) {
        if (event == LI_SOURCE_FATAL && m->locked.is_enabled) {
            m->locked.is_enabled = 0;
            m->locked.is_ended = 1;
        }
        lii_mapping_wake_locked(m);
    }
    pthread_mutex_unlock(&m->registry->lock);
}

/* What was right once is not refused. */
static void host_hides(void *host, uint64_t hidden_ms)
{
    li_mapping *m = host;

    pthread_mutex_lock(&m->registry->lock);
    if (!m->locked.is_removed)
        m->locked.hidden_ms = hidden_ms;
    if (m->locked.is_live)
        lii_mapping_hold_locked(m, NULL);
    pthread_mutex_unlock(&m->registry->lock);
}

void lii_mapping_host(li_mapping *m)
{
    const li_codec *codec = lii_engine_codec(m->engine);
    li_source_host *h = &m->host;

    h->size = sizeof *h;
    h->allocator = m->registry->allocator;
    h->now_ms = host_now_ms;
    h->post_event = host_post_event;
    h->position_get = lii_position_get;
    h->position_put = lii_position_put;
    h->region = li_engine_get_region(m->engine);
    h->source_arn = m->info.source_arn;
    h->md5 = codec ? codec->md5 : NULL;
    h->host = m;
    h->hides = host_hides;
}
