/* tenant.h - the jobs of tenants. event.h describes the folder.
 *
 * In the queue, each tenant has a lane of its own. In the engine, that tenant lane is only a part of the lii_lane of its
 * function and qualifier. The lii_lane waits for whatever holds up all tenants, such as a worker, a caller or the
 * function's limits, so that no such wait costs more with more tenants. When it may take jobs, it chooses a tenant lane.
 * The lane's own number is one of them, for the jobs without a tenant.
 *
 *   tenant_choice.c  decides which tenant a send is for
 *   tenants.c        finds and creates tenants and their lanes, and forgets the idle ones
 *   fairness.c       keeps the tenant lanes in order, and takes jobs from the first
 *   tenant_limits.c  a tenant's pause, concurrency limit and rate
 *   tenant_starts.c  stores the starts of those rates
 *   walk.c           visits the lanes of the queue that belong to a function
 *
 * An event's header has the number of its tenant lane. That number stays valid while the lane has an event, or while its
 * tenant is held. A lii_lane is never freed. engine.lock guards everything here. */
#ifndef LII_ENGINE_EVENT_TENANT_H
#define LII_ENGINE_EVENT_TENANT_H

#include "engine/event/lane.h"
#include "engine/function/tenant.h"

struct lii_tenant_lane {
    lii_heap_node node; /* it must be the first member */
    lii_heap *heap;     /* one of lane->tenants; NULL: it waits for a job, or for the end of a pause or of a job */
    lii_lane *lane;
    lii_tenant *tenant;
    lii_tenant_lane *next; /* of the tenant */
    uint64_t due_ms;       /* none of its jobs is due before; UINT64_MAX: it has none */
    uint64_t n_wakes;
    uint64_t n_forgotten; /* engine.n_forgotten_lanes when it was created */
    uint32_t number;
};

static inline int lii_lane_has_tenants(const lii_lane *lane)
{
    return atomic_load(&lane->tenants.are_used);
}

/* Returns NULL if the number is not that of a tenant lane. */
static inline lii_tenant_lane *lii_tenant_lane_of_locked(const li_engine *engine, uint32_t number)
{
    return number < engine->locked.tenants.n_numbers ? engine->locked.tenants.numbers[number].tenant_lane : NULL;
}

/* ---- tenant_choice.c */

/* At most one of the two is set. */
typedef struct lii_send_tenant {
    li_slice of_lane; /* a job's tenant */
    li_slice of_tail; /* that of an event outside a job queue */
} lii_send_tenant;

/* Cuts @TENANT off *name, where that names a lane. */
li_status lii_tenant_choose(const li_engine *engine, const li_invoke_options *options, li_slice *name,
                            lii_send_tenant *tenant, li_error *err);

/* ---- tenants.c */

void lii_tenants_init(li_engine *engine);
lii_tenant *lii_tenant_find_locked(const li_function *function, li_slice id);
/* Finds or creates a tenant, and holds it. id must be valid, or LII_EVERY_TENANT. NULL: out of memory. */
lii_tenant *lii_tenant_get_locked(li_function *function, li_slice id);
/* The same for a tenant's lane. For a send, it fails with LI_E_FULL if the queue has too many lanes. */
li_status lii_tenant_lane_get_locked(lii_lane *lane, li_slice id, int is_send, lii_tenant_lane **out, li_error *err);
void lii_tenant_release_locked(lii_tenant *tenant);
void lii_tenant_end_look_locked(lii_tenant *tenant); /* the same, but it does not postpone the tenant's review */
void lii_tenant_note_use_locked(lii_tenant *tenant);
/* Writes the tenant of the lane with this number, or "" if it has none. */
void lii_tenant_of_number(li_engine *engine, uint32_t number, char id[LI_TENANT_MAX + 1]);
/* An idempotency key of this lane is remembered (1) or forgotten (-1). The first may fail with LI_E_NOMEM. */
li_status lii_tenants_count_key_locked(li_engine *engine, uint32_t number, int change);
void lii_tenants_free(li_engine *engine);

/* ---- fairness.c */

/* The lane of the queue with this number may have a job from due_ms on. It also serves lanes without tenants. */
void lii_lane_wake_locked(lii_lane *lane, uint32_t number, uint64_t due_ms);
void lii_lane_wake(lii_lane *lane, uint32_t number, uint64_t due_ms);
void lii_tenant_changed_locked(lii_tenant *tenant); /* its limits may allow more or less than before */
void lii_tenant_lane_remove_locked(lii_tenant_lane *tenant_lane);
void lii_tenant_charge_locked(lii_tenant *tenant, uint64_t took_ns);
/* When the lane next has a job that no setting of a tenant holds back; UINT64_MAX: never. The caller holds no lock. */
uint64_t lii_lane_next_due(lii_lane *lane);
uint64_t lii_lane_confirm_due(
    lii_lane *lane); /* the same, but it asks the queue whether a tenant's due job is still there */
/* Leases up to max due jobs, and sets batch->n. A batch with a claim keeps to the limits that a shared queue checks. */
li_status lii_lane_take(lii_batch *batch, uint64_t now_ms, uint64_t until_ms, size_t max, li_lease *leases);

/* ---- tenant_limits.c */

/* How many more of the tenant's jobs may be taken now, up to max. If none, *at_ms is when to ask again; UINT64_MAX: after
 * lii_tenant_changed_locked. */
size_t lii_tenant_allows_locked(const lii_tenant *tenant, size_t max, uint64_t *at_ms);
int lii_tenant_must_borrow_locked(const lii_tenant *tenant); /* before its next job, from a custom shared queue */
void lii_tenant_borrow(lii_tenant *tenant);                  /* the caller holds the tenant, and no lock */
uint64_t lii_tenants_lend(void *engine, const char *name, uint64_t n); /* li_queue_host.lend */
void lii_tenant_await_slot_locked(lii_tenant *tenant);
/* Gets a slot and a start of the rate for a leased job, and the same for its function's rate. Returns 0 if one is
 * refused. Otherwise *tenant is the holder of the slot, or NULL in a lane without tenants. */
int lii_job_admit(lii_lane *lane, const li_lease *lease, lii_counted_start *counted, lii_tenant **tenant);
void lii_tenant_leave(lii_tenant *tenant); /* frees the slot of a job that does not start after all */
void lii_tenant_begin_attempt(li_invocation *inv, lii_tenant *tenant); /* the invocation takes over the slot */
void lii_tenant_end_attempt(li_invocation *inv, uint64_t took_ns);
void lii_tenant_end_handler_locked(li_invocation *inv); /* it has outlasted its attempt */

/* ---- tenant_starts.c */

/* When the tenant's rate allows n further starts. */
uint64_t lii_tenant_rate_free_ns_locked(const lii_tenant *tenant, const lii_tenant_rules *rules, size_t n);
/* Does what must precede a start under a rate: it makes room for it, and stores it ahead. It may open the lock. */
li_status lii_tenant_prepare_start_locked(lii_tenant *tenant);
int lii_tenant_count_start_locked(lii_tenant *tenant); /* after that call. Returns 0 if the rate refuses it */
uint64_t lii_tenant_starts_end_ms_locked(const lii_tenant *tenant); /* when its starts count no more */
/* Removes the rows of tenants whose is_writing the caller has set, and clears that. The caller holds no lock. */
enum { LII_TENANT_ROWS = 64 };
void lii_tenants_remove_starts(li_engine *engine, lii_tenant *const *tenants, size_t n);
li_status lii_tenant_restore_starts(li_function *function, li_slice id,
                                    lii_json_value row); /* while the engine opens */
void lii_tenants_store_starts(li_engine *engine);        /* when the engine is freed */

/* ---- walk.c */

/* The parts of NAME[:QUALIFIER][@TENANT]. A missing one is {NULL, 0}. */
typedef struct lii_lane_name {
    li_slice function;
    li_slice qualifier;
    li_slice tenant;
} lii_lane_name;

lii_lane_name lii_lane_name_split(const char *name);
/* Holds the lane's tenant until lii_lane_ref_close. Returns 0 if no lane of events has the number. */
int lii_lane_ref_open(li_engine *engine, uint32_t number, lii_lane_ref *ref);
void lii_lane_ref_close(lii_lane_ref *ref);
size_t lii_lane_numbers(li_engine *engine); /* all numbers of lanes are below it */
/* Calls try() with each lane that may hold the event, until it returns something other than LI_E_NOT_FOUND. *state is that
 * of its outcome, or 0. */
typedef li_status (*lii_lane_trier)(const lii_lane_ref *in, const li_id *id, void *user);
li_status lii_lanes_try(li_engine *engine, const li_id *id, lii_lane_trier try, void *user, int32_t *state);

/* A walk visits the lanes without a tenant in order of qualifier, and then those of the tenants in an order that does not
 * change. Set the first members, and zero the rest. */
typedef struct lii_lane_walk {
    li_function *function; /* NULL: there are no lanes */
    li_slice tenant;       /* only the lanes of this one, in order of qualifier; ptr NULL: of all */
    int32_t state;         /* it may leave out lanes without a job in this state; 0: any */
    int is_local;          /* it does not ask a shared queue for the lanes of tenants that this engine has not opened */
    int skips_tenants;
    uint64_t position; /* of the last tenant's lane; set it to N - 1 and has_ended_plain to begin at N */
    int has_ended_plain;
    lii_lane_ref at;
    li_status status;
} lii_lane_walk;

/* Moves to the next lane. Returns 0 at the end, or after an error. A walk that is left early needs lii_lane_ref_close. */
int lii_lane_walk_next(lii_lane_walk *walk);
/* Opens the lanes that other processes have created since the queue last reported them: for NAME those without a tenant,
 * and for NAME@TENANT those of that tenant. */
li_status lii_lanes_open(li_engine *engine, const char *name, li_error *err);
/* The counts of a lane with its tenants, without oldest_accepted_ms, for which the queue might have to look at every
 * event. */
li_queue_stats lii_lane_counts_locked(const lii_lane *lane);
/* When the oldest waiting event of a lane is due; UINT64_MAX: none waits. With skips_held, it leaves out the tenants whose
 * settings explain their wait. The caller holds no lock, because a queue may commit in next_due, and call back. */
uint64_t lii_lane_oldest_due(lii_lane *lane, int skips_held);

#endif
