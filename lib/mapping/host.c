/* host.c - the li_source_host that a mapping gives to its source. Sources call these functions from any thread to post events, to report
 * their health and their visibility timeout, and to record metrics (ESM-20, 39, 248). */
#include "mapping/poller.h"

#include <stdio.h>

#include "base/log.h"

static const char prefix[] = "PROBLEM: ";

void lii_mapping_measure(const li_mapping *m, const char *metric, uint64_t value)
{
    if (value > 0)
        lii_engine_measure(m->engine, metric, m->info.function, m->info.uuid, value);
}

void lii_poller_count(const lii_poller *p, const char *metric, uint64_t n)
{
    if (p->is_counting)
        lii_mapping_measure(p->mapping, metric, n);
}

/* AWS has these metrics only for Kafka. */
void lii_mapping_count_error(const li_mapping *m, const char *metric)
{
    int is_on;

    if (!m->ops.traits || m->ops.traits->report != LI_REPORT_OFFSET)
        return;
    pthread_mutex_lock(&m->registry->lock);
    is_on = m->poller && m->poller->is_counting_errors;
    pthread_mutex_unlock(&m->registry->lock);
    if (is_on)
        lii_mapping_measure(m, metric, 1);
}

/* A working source returns these too: LI_E_BUSY while it connects, LI_E_CLOSED for a Kafka partition that it no longer has, and
 * LI_E_NOT_FOUND for a shard that is not listed. */
static int is_routine(lii_method method, li_status status)
{
    if (status == LI_E_CLOSED || status == LI_E_NOT_FOUND)
        return method == LII_METHOD_START || method == LII_METHOD_FETCH;
    return status == LI_E_BUSY;
}

/* A routine status is neither a failure nor a recovery. The health check shows a failure through the plan's longest backoff. */
li_status lii_source_note(li_mapping *m, lii_method method, li_status status)
{
    if (status == LI_OK)
        return lii_outage_note(&m->outage, method, LI_OK);
    if (!is_routine(method, status))
        lii_outage_report(&m->outage, method, &(lii_failure){ .status = status, .again_ms = lii_plan_backoff_ms(UINT32_MAX) });
    return status;
}

static void host_measure(void *host, const char *metric, uint64_t value)
{
    lii_mapping_measure(host, metric, value);
}

static uint64_t host_date_ms(void *host)
{
    return li_engine_now_ms(((li_mapping *)host)->engine);
}

static uint64_t host_now_ms(void *host)
{
    return lii_engine_steady_ms(((li_mapping *)host)->engine);
}

static void revoke_locked(li_mapping *m, li_slice id, uint64_t deadline_ms)
{
    lii_partition *partition = lii_table_get(&m->poller->partitions, id.ptr, id.len);

    if (!partition)
        return;
    if (!partition->is_revoked || deadline_ms < partition->revoked_ms)
        partition->revoked_ms = deadline_ms;
    partition->is_revoked = m->locked.has_revoked = 1;
}

/* A local queue may post once more after its mapping has ended. Then nothing is woken, or another mapping polls in vain. */
static void host_post_event(void *host, int32_t event, const li_source_lane *lane, uint64_t deadline_ms)
{
    li_mapping *m = host;

    pthread_mutex_lock(&m->registry->lock);
    if (event == LI_SOURCE_FATAL) {
        m->locked.is_ended |= m->locked.is_enabled && !m->locked.is_ended;
        m->locked.is_enabled = 0;
    } else if (event == LI_SOURCE_READY || !m->poller || !m->ops.traits) {
        m->locked.is_ready = 1;
    } else if (event == LI_SOURCE_LANES && deadline_ms > 0) {
        m->locked.list_ms = deadline_ms;
    } else if (event == LI_SOURCE_LANES) {
        m->locked.has_partitions = 1;
    } else if (event == LI_SOURCE_REVOKE && lane) {
        revoke_locked(m, lii_measured(lane->id), deadline_ms);
    }
    if (m->locked.is_live && event == LI_SOURCE_REVOKE)
        lii_mapping_hurry_locked(m);
    else if (m->locked.is_live)
        lii_mapping_wake_locked(m);
    pthread_mutex_unlock(&m->registry->lock);
}

/* A mapping that exists already stays, even if the function's timeout is longer. A consumer extends the visibility timeout instead. */
static void host_hides(void *host, uint64_t hidden_ms)
{
    li_mapping *m = host;

    pthread_mutex_lock(&m->registry->lock);
    if (!m->locked.is_removed && !m->consumer)
        m->locked.hidden_ms = hidden_ms;
    if (m->locked.is_live)
        lii_mapping_hold_locked(m, NULL);
    pthread_mutex_unlock(&m->registry->lock);
}

/* The LastProcessingResult of a mapping whose source fails (ESM-148). */
static const char *problem_of(li_status status, const char *text, int is_result)
{
    if (status != LI_OK && text && (is_result || status == LI_E_DENIED))
        return text;
    return status == LI_E_IO || status == LI_E_TIMEOUT || status == LI_E_NOT_FOUND
               ? "PROBLEM: Connection error. Please check your event source connection configuration." : "";
}

/* A reason is static, so it has no host or secret, unlike the text beside it. AWS's codes are put into words. */
static const char *cause_of(const char *reason)
{
    static const struct {
        const char *reason, *cause;
    } codes[] = { { "EVENT_SOURCE_AUTHN_ERROR", "authentication has failed; check the login and the certificates" },
                  { "EVENT_SOURCE_AUTHZ_ERROR", "the login lacks a permission" },
                  { "ESM_CONFIG_NOT_VALID", "the mapping's configuration does not match its source" } };

    for (size_t i = 0; reason && i < sizeof codes / sizeof codes[0]; i++)
        if (strcmp(reason, codes[i].reason) == 0)
            return codes[i].cause;
    return reason;
}

/* The health check shows the failure until the source reports its recovery. host_state logs one that has a reason. */
static void note_state(li_mapping *m, li_status status, const char *reason)
{
    const lii_failure failure = { .status = status, .is_logged = reason != NULL, .cause = cause_of(reason), .again_ms = UINT64_MAX };

    if (status == LI_OK)
        lii_outage_note(&m->outage, LII_METHOD_STATE, LI_OK);
    else
        lii_outage_report(&m->outage, LII_METHOD_STATE, &failure);
}

/* source.h documents the rules, at li_source_host.state. A healthy source does not clear the error of a missing schema decoder. */
static void host_state(void *host, li_status status, const char *reason, const char *text)
{
    li_mapping *m = host;
    int is_result, is_new, is_enabled, has_recovered;

    pthread_mutex_lock(&m->registry->lock);
    if (status == LI_OK && m->locked.lacks_decoder) {
        status = LI_E_NOTSUP;
        reason = "ESM_CONFIG_NOT_VALID";
        text = "the mapping has a SchemaRegistryConfig, but no schema decoder is set";
    }
    is_result = text && strncmp(text, prefix, sizeof prefix - 1) == 0;
    is_new = !m->locked.why || !reason || strcmp(m->locked.why, reason) != 0 || (is_result && strcmp(m->locked.problem, text) != 0);
    has_recovered = status == LI_OK && m->locked.why;
    m->locked.trouble = status;
    m->locked.why = status != LI_OK ? reason : NULL;
    snprintf(m->locked.problem, sizeof m->locked.problem, "%s", problem_of(status, text, is_result));
    is_enabled = m->locked.is_enabled || !m->locked.is_live;
    pthread_mutex_unlock(&m->registry->lock);
    note_state(m, is_enabled ? status : LI_OK, reason);
    if (has_recovered) /* at the level of the failure, so that the log shows how long it lasted */
        lii_log(lii_mapping_logger(m), LI_LOG_WARN, "%s: mapping %s: the source works again", m->name, m->info.uuid);
    if (status == LI_OK || !reason)
        return;
    lii_engine_journal(m->engine, LI_STEP_BATCH, NULL, m->name, 0, reason);
    lii_mapping_count_error(m, "PollingErrorCount");
    if (is_new)
        lii_log(lii_mapping_logger(m), LI_LOG_WARN, "%s: mapping %s: %s%s%s", m->name, m->info.uuid, reason, text ? ": " : "",
                is_result ? text + sizeof prefix - 1 : text ? text : "");
}

static void host_report(void *host, int32_t incident, const li_source_lane *lane, uint64_t n, const char *text)
{
    li_mapping *m = host;
    li_slice where = lane ? lii_measured(lane->id) : lii_slice(m->info.source_arn, LI_Z);

    if (!text)
        text = "the source gave no reason";
    if (incident == LI_SOURCE_COMMIT_FAILED)
        lii_mapping_count_error(m, "CommitErrorCount");
    if (incident == LI_SOURCE_SKIPPED && n == 0)
        lii_incident_report(m, LII_INCIDENT_DROPPED, 1, " skips an unknown number of records of %.*s: %s", LII_TEXT(where), text);
    else if (incident == LI_SOURCE_SKIPPED)
        lii_incident_skipped(m, n, where, text);
    else if (incident == LI_SOURCE_COMMIT_FAILED)
        lii_incident_report(m, LII_INCIDENT_COMMIT, 1, " could not commit %.*s: %s", LII_TEXT(where), text);
    else if (lane)
        lii_incident_report(m, LII_INCIDENT_SOURCE, 1, ": %.*s: %s", LII_TEXT(where), text);
    else
        lii_incident_report(m, LII_INCIDENT_SOURCE, 1, ": %s", text);
}

static li_status host_add_destination(void *host, const char *target, const li_destination *destination)
{
    li_mapping *m = host;

    if (m->options.on_failure && lii_destination_is_missing(m->engine, m->options.on_failure))
        return li_destination_add(m->engine, target, LI_Z, destination, NULL);
    if (destination->ops->free)
        destination->ops->free(destination->self);
    return LI_E_CONFLICT;
}

void lii_mapping_host(li_mapping *m)
{
    const li_codec *codec = lii_engine_codec(m->engine);
    li_source_host *h = &m->host;

    h->size = sizeof *h;
    h->allocator = m->registry->allocator;
    h->now_ms = host_now_ms;
    h->date_ms = host_date_ms;
    h->post_event = host_post_event;
    h->position_get = lii_position_get;
    h->position_put = lii_position_put;
    h->region = li_engine_get_region(m->engine);
    h->source_arn = m->info.source_arn;
    h->md5 = codec->md5;
    h->host = m;
    h->state = host_state;
    h->uuid = m->info.uuid;
    h->measure = host_measure;
    h->hides = host_hides;
    h->report = host_report;
    h->add_destination = host_add_destination;
    h->is_stored = lii_store_is_given(m->engine);
}
