/* state.c - what a source says of itself: the mapping shows it, and it is written down once, however often it is tried (ESM-20, 248). */
#include "mapping/poller.h"

#include <stdio.h>

#include "base/log.h"

static const char prefix[] = "PROBLEM: ";

/* The LastProcessingResult of a mapping whose source fails (ESM-148). */
static const char *problem_of(li_status status, const char *text, int is_result)
{
    if (status != LI_OK && text && (is_result || status == LI_E_DENIED))
        return text;
    return status == LI_E_IO || status == LI_E_TIMEOUT || status == LI_E_NOT_FOUND
               ? "PROBLEM: Connection error. Please check your event source connection configuration." : "";
}

/* source.h documents the rules, at li_source_host.state. */
void lii_source_state(void *mapping, li_status status, const char *reason, const char *text)
{
    int is_result = text && strncmp(text, prefix, sizeof prefix - 1) == 0, is_new;
    li_mapping *m = mapping;

    pthread_mutex_lock(&m->registry->lock);
    is_new = !m->locked.why || !reason || strcmp(m->locked.why, reason) != 0 || (is_result && strcmp(m->locked.problem, text) != 0);
    m->locked.trouble = status;
    m->locked.why = status != LI_OK ? reason : NULL;
    snprintf(m->locked.problem, sizeof m->locked.problem, "%s", problem_of(status, text, is_result));
    pthread_mutex_unlock(&m->registry->lock);
    if (status == LI_OK || !reason)
        return;
    lii_engine_journal(m->engine, LI_STEP_BATCH, NULL, m->name, 0, reason);
    if (is_new)
        lii_log(lii_engine_logger(m->engine), LI_LOG_WARN, "%s: mapping %s: %s%s%s", m->name, m->info.uuid, reason, text ? ": " : "",
                is_result ? text + sizeof prefix - 1 : text ? text : "");
}
