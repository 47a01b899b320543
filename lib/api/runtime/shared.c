/* shared.c - Lambda Managed Instances: one runtime process serves several invocations at once.
 *
 * The engine still has one execution environment for each concurrent invocation. Here that is a guest: a runtime
 * without a process. Up to PerExecutionEnvironmentMaxConcurrency guests share a host, which is the runtime that the
 * server sees. The host queues the `next` requests of its process, and passes each to a guest that has an invocation. A
 * response goes to the guest with its request ID and invocation ID, and takes the usual way from there.
 *
 * The first guest is the founder, whose initialization starts the process. Guests that join meanwhile wait for the
 * result. The process is stopped when the last guest is retired. An invocation that times out keeps running in the
 * process, and counts against its capacity until it responds. */
#include "api/runtime/runtime.h"
#include "json/scan.h"

enum { PARKED_MAX = 1600 }; /* the largest PerExecutionEnvironmentMaxConcurrency */

struct lii_shared_process {
    li_runtime *guests; /* those that the process still serves */
    li_runtime *founder;
    li_runtime_request *first_parked, *last_parked;
    uint32_t n_parked;
    uint32_t n_guests; /* that are not retired */
    uint32_t n_late;   /* invocations that have timed out and still run */
    uint32_t capacity;
    /* compared by address: each configuration has its own copy, which lives as long as its guests */
    const char *attributes;
    uint32_t memory_mb;
    char version[24];
};

/* ---- joining and leaving */

uint32_t lii_host_read_capacity(const char *attributes, size_t len)
{
    lii_json_value config = lii_json_get(lii_json_root(attributes, len), "CapacityProviderConfig", LI_Z);
    lii_json_value instances = lii_json_get(config, "LambdaManagedInstancesCapacityProviderConfig", LI_Z);
    lii_json_value value = lii_json_get(instances, "PerExecutionEnvironmentMaxConcurrency", LI_Z);
    int64_t n = 0;

    if (value.type == LII_JSON_NUMBER && lii_json_i64(value, &n) == 0 && n >= 1 && n <= PARKED_MAX)
        return (uint32_t)n;
    return 1;
}

static int is_alive_locked(const li_runtime *host)
{
    return !host->is_over && !host->has_exited && host->state != LII_RUNTIME_INIT_ERROR;
}

static int can_join_locked(const li_runtime *host, const li_function_info *info, const char *attributes)
{
    const lii_shared_process *p = host->shared;

    if (!is_alive_locked(host) || p->n_guests == 0)
        return 0;
    if (p->n_guests + p->n_late >= p->capacity)
        return 0;
    if (strcmp(host->name, info->name) != 0 || strcmp(p->version, info->full_version) != 0)
        return 0;
    return p->attributes == attributes && p->memory_mb == info->memory_mb;
}

static li_runtime *new_host(li_runtime *founder, li_init *init, const li_function_info *info)
{
    li_runtime *host = lii_runtime_new(founder->runtimes);
    lii_shared_process *p;
    size_t len;

    if (!host)
        return NULL;
    p = lii_calloc(&lii_malloc_allocator, 1, sizeof *p);
    if (!p)
        return host;
    host->shared = p;
    memcpy(host->name, founder->name, sizeof host->name);
    p->founder = founder;
    p->attributes = li_init_get_attributes(init, &len);
    p->capacity = lii_host_read_capacity(p->attributes, len);
    p->memory_mb = info->memory_mb;
    memcpy(p->version, info->full_version, sizeof p->version);
    return host;
}

int32_t lii_guest_join(li_runtime *guest, li_init *init, const li_function_info *info, li_runtime **founded)
{
    li_runtimes *runtimes = guest->runtimes;
    li_runtime *spare = new_host(guest, init, info);
    li_runtime **link = &runtimes->hosts;
    li_runtime *host;
    int is_waiting;

    *founded = NULL;
    if (!spare || !spare->shared) {
        li_runtime_release(spare);
        return LI_FAILED;
    }
    pthread_mutex_lock(&runtimes->lock);
    while (*link && !can_join_locked(*link, info, spare->shared->attributes))
        link = &(*link)->next;
    if (!*link) {
        *link = spare;
        *founded = spare;
        li_runtime_retain(spare);
    }
    host = *link;
    li_runtime_retain(host);
    guest->host = host;
    guest->next = host->shared->guests;
    host->shared->guests = guest;
    host->shared->n_guests++;
    LII_ASSERT(host->shared->n_guests <= host->shared->capacity);
    is_waiting = host->shared->founder != NULL;
    if (is_waiting && host != spare)
        guest->init = init;
    pthread_mutex_unlock(&runtimes->lock);
    if (!*founded)
        li_runtime_release(spare);
    return is_waiting ? LI_PENDING : LI_DONE;
}

static void unlink_runtime(li_runtime **link, const li_runtime *runtime)
{
    while (*link && *link != runtime)
        link = &(*link)->next;
    if (*link)
        *link = runtime->next;
}

void lii_guest_leave(li_runtime *guest, int32_t reason)
{
    lii_shared_process *p = guest->host->shared;
    int is_last;

    pthread_mutex_lock(&guest->runtimes->lock);
    unlink_runtime(&p->guests, guest);
    if (p->founder == guest)
        p->founder = NULL;
    LII_ASSERT(p->n_guests > 0);
    p->n_guests--;
    is_last = p->n_guests == 0;
    pthread_mutex_unlock(&guest->runtimes->lock);
    if (is_last)
        lii_runtime_over(guest->host, reason);
}

int lii_guest_is_founder_locked(const li_runtime *guest)
{
    return guest->host && guest->host->shared->founder == guest;
}

/* ---- the end of the initialization, and of the process */

void lii_host_ready_locked(li_runtime *host)
{
    li_runtime *guest;

    host->shared->founder = NULL;
    for (guest = host->shared->guests; guest; guest = guest->next) {
        if (guest->init)
            li_init_complete(guest->init, LI_DONE);
        guest->init = NULL;
    }
}

li_runtime *lii_host_take_founder(li_runtime *host)
{
    li_runtime *founder;

    pthread_mutex_lock(&host->runtimes->lock);
    founder = host->shared->founder;
    host->shared->founder = NULL;
    unlink_runtime(&host->shared->guests, founder);
    pthread_mutex_unlock(&host->runtimes->lock);
    return founder;
}

/* The process did not exit, but has reported an error or was too slow. Opens the lock. */
static void fail_init_unlock(li_runtime *guest, li_slice document)
{
    li_init *init = guest->init;
    int is_ours;

    guest->init = NULL;
    if (document.len == 0 || li_init_fail_document(init, document.ptr, document.len) != LI_OK)
        li_init_fail(init, "Runtime.Unknown", "The initialization of the shared execution environment has failed");
    is_ours = li_init_complete(init, LI_FAILED);
    pthread_mutex_unlock(&guest->runtimes->lock);
    if (is_ours)
        lii_runtime_over(guest, LI_RETIRE_FAILURE);
}

void lii_host_fail_guests(li_runtime *host, li_slice document)
{
    lii_shared_process *p = host->shared;
    li_runtime *guest;

    for (;;) {
        pthread_mutex_lock(&host->runtimes->lock);
        guest = p->guests;
        if (guest && guest == p->founder)
            guest = guest->next;
        if (!guest)
            break;
        unlink_runtime(&p->guests, guest);
        li_runtime_retain(guest);
        guest->exit_status = host->exit_status;
        guest->is_out_of_memory = host->is_out_of_memory;
        if (guest->init && (document.len > 0 || !host->has_exited))
            fail_init_unlock(guest, document);
        else
            lii_runtime_end_unlock(guest);
        li_runtime_release(guest);
    }
    pthread_mutex_unlock(&host->runtimes->lock);
}

static li_runtime_request *unpark_locked(lii_shared_process *p)
{
    li_runtime_request *request = p->first_parked;

    LII_ASSERT((request != NULL) == (p->n_parked > 0));
    if (request) {
        p->first_parked = request->next_waiting;
        p->n_parked--;
    }
    return request;
}

void lii_host_close(li_runtime *host)
{
    li_runtime_request *request;

    do {
        pthread_mutex_lock(&host->runtimes->lock);
        unlink_runtime(&host->runtimes->hosts, host);
        request = unpark_locked(host->shared);
        pthread_mutex_unlock(&host->runtimes->lock);
        if (request) {
            lii_ask_refuse(request, 500, "InternalServerError", "The execution environment has been shut down.");
            lii_ask_answer(request);
        }
    } while (request);
}

/* ---- invocations */

static int is_running(const li_runtime *guest)
{
    return guest->invocation && guest->state >= LII_RUNTIME_RUNNING && guest->state <= LII_RUNTIME_ERROR;
}

/* Invocations that have timed out may have used up the capacity. The engine then replaces the guest with one of another
 * process. */
int lii_guest_can_run_locked(const li_runtime *guest)
{
    const lii_shared_process *p = guest->host->shared;

    return is_alive_locked(guest->host) &&
           (p->first_parked || p->n_guests + p->n_late <= p->capacity || guest->state == LII_RUNTIME_STARTED);
}

void lii_guest_timed_out_locked(li_runtime *guest)
{
    if (is_running(guest))
        guest->host->shared->n_late++;
    guest->state = LII_RUNTIME_SENT;
}

int lii_host_take_late_locked(li_runtime *host)
{
    if (host->shared->n_late == 0)
        return 0;
    host->shared->n_late--;
    return 1;
}

li_runtime_request *lii_host_park_locked(li_runtime *host, li_runtime_request *request)
{
    lii_shared_process *p = host->shared;

    request->next_waiting = NULL;
    if (p->first_parked)
        p->last_parked->next_waiting = request;
    else
        p->first_parked = request;
    p->last_parked = request;
    if (++p->n_parked > PARKED_MAX)
        return unpark_locked(p);
    return NULL;
}

li_runtime_request *lii_host_match_locked(li_runtime *host)
{
    lii_shared_process *p = host->shared;
    li_runtime_request *request = NULL;
    li_runtime *guest;

    for (guest = p->guests; guest && p->first_parked && !request; guest = guest->next) {
        if (!guest->invocation || is_running(guest))
            continue;
        guest->parked = p->first_parked;
        guest->state = LII_RUNTIME_READY;
        request = lii_runtime_match_locked(guest);
        guest->parked = NULL;
    }
    if (!request)
        return NULL;
    LII_ASSERT(request == p->first_parked);
    return unpark_locked(p);
}

static li_runtime *find_guest_locked(const li_runtime *host, li_slice id, li_slice invocation_id)
{
    li_runtime *guest;

    for (guest = host->shared->guests; guest; guest = guest->next) {
        int has_request = is_running(guest) && lii_slice_is(id, guest->id);

        if (has_request && !lii_runtime_is_other_attempt_locked(guest, invocation_id))
            return guest;
    }
    return NULL;
}

int lii_host_route_locked(li_runtime_request *request, li_slice id, li_slice invocation_id)
{
    li_runtime *host = request->runtime;
    li_runtime *guest = find_guest_locked(host, id, invocation_id);

    if (!guest)
        return host->shared->n_late == 0;
    li_runtime_retain(guest);
    request->runtime = guest;
    li_runtime_release(host); /* not the last reference, since the guest has one */
    return 1;
}

/* ---- output */

/* AWS's runtime clients put the request ID into each log record. Other output may be from any running invocation. */
li_runtime *lii_host_find_writer_locked(const li_runtime *host, li_slice line)
{
    enum { ID_LEN = LI_ID_TEXT_SIZE - 1, SEARCHED = 1024 };
    li_runtime *guest = NULL;
    size_t i;

    for (i = 0; !guest && i < SEARCHED && i + ID_LEN <= line.len; i++) {
        const char *at = line.ptr + i;

        if (at[8] == '-' && at[13] == '-' && at[18] == '-' && at[23] == '-')
            guest = find_guest_locked(host, lii_piece(at, ID_LEN), LII_S(""));
    }
    if (guest)
        return guest;
    for (guest = host->shared->guests; guest && !is_running(guest); guest = guest->next)
        continue;
    return guest;
}

void lii_host_set_memory_locked(const li_runtime *host, uint64_t bytes)
{
    const li_runtime *guest;

    for (guest = host->shared->guests; guest; guest = guest->next)
        if (is_running(guest))
            li_invocation_set_memory_used(guest->invocation, bytes);
}
