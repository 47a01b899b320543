/* consumer.h - what the poller does for a mapping of li_consume, in place of Lambda's rules.
 *
 * The plan hands out calls of one task or a batch. The mapping's turn puts them into a short queue (dispatch.c). Runners take
 * them from there on the workers, one invocation at a time (runner.c), and a later turn reports their results to the
 * plan (results.c). So a quick handler needs only one turn for many records, and a slow record delays no other. */
#ifndef LII_MAPPING_CONSUMER_H
#define LII_MAPPING_CONSUMER_H

#include "base/consumer_ops.h"
#include "base/list.h"
#include "mapping/poller.h"

enum { LII_PARALLEL_MOST = 1024, LII_GROUP_SIZE = 256 };

/* The arguments of li_consume. Its function and its mapping each have a reference. */
struct lii_consumer_settings {
    atomic_int refs;
    const li_allocator *allocator;
    li_record_handler handler;
    li_consume_options options; /* with the defaults filled in, and without its texts and its source */
    lii_consumer_ops ops;       /* of its source */
    li_id id;                   /* of the mapping; the same in each run */
    int has_part;               /* which has opened its source */
    int has_dead_letters;       /* the program has asked for them. Without, only overdue records become dead letters */
    int has_destination;        /* of its own, which ends with it */
    char group[LII_GROUP_SIZE]; /* for its dead letters; may be empty */
};

typedef enum lii_task_outcome {
    LII_TASK_DONE,
    LII_TASK_FAILED,
    LII_TASK_SNOOZED,
    LII_TASK_SPLIT,     /* its batch has failed as a whole */
    LII_TASK_UNREACHED, /* the handler of its batch has left its loop before it */
    LII_TASK_REFUSED,   /* the engine did not invoke the function, so no attempt is counted */
    LII_TASK_PUT_OFF    /* by a pause or a rate limit */
} lii_task_outcome;

struct lii_task {
    lii_plan_task plan;
    lii_record_past past; /* as its source has it */
    lii_record_mark mark;
    uint8_t is_isolated;      /* suspects.c has set its batch_most */
    uint8_t is_unmoved;       /* by its queue's redrive policy, although it has used up its receives */
    uint8_t is_acknowledged;  /* its source has been told that it is finished */
    atomic_uchar is_finished; /* its handler has succeeded, so the result of its batch does not apply to it */
    char *error;              /* of its last attempt; NULL: none, or memory ran out */
    uint64_t failed_ms;       /* its first failure */
    uint64_t streak;          /* the last one in which the breaker has counted it */
    uint64_t received_ms;     /* of a message */
    uint64_t hidden_until_ms; /* the end of its message's visibility timeout */
    struct {                  /* of its attempt or its dead letter; the runner writes it */
        lii_task_outcome outcome;
        char *error;
        uint64_t duration_ns;
        uint64_t retry_after_ms; /* of a failure or a snooze; or LII_RETRY_* */
    } result;
};

typedef struct lii_runner lii_runner;
typedef struct lii_spent_messages lii_spent_messages;

typedef struct lii_breaker {
    uint64_t streak;   /* the number of the latest series of failures, from 1 */
    uint64_t trial_ms; /* while it is open, no call is made before this time */
    uint32_t n_failed; /* different records since the last success */
    uint32_t n_trials;
    uint32_t n_split; /* whole batches since then */
    int is_open;
    char tried[LII_RECORD_NAME_SIZE]; /* for lii_held */
} lii_breaker;

typedef struct lii_task_list {
    lii_plan_task *first, *last;
    uint32_t n;
} lii_task_list;

/* The tasks that the plan has handed out, and that suspects.c holds back. */
typedef struct lii_suspects {
    lii_task_list gathered; /* the suspects */
    lii_task_list others;   /* they wait for those */
    lii_task_list cleared;  /* they start when the marks are stored */
    lii_task *alone;        /* is cleared or runs; may be NULL */
    uint64_t since_ms;      /* when the first suspect of this round came */
    uint64_t until_ms;      /* when the round's time is used up */
    uint64_t trusted_ms;    /* until then, redeliveries are put down to our own pause */
    uint64_t overdue_ms;    /* when the last overdue record was handed out or came back; 0: never */
    uint32_t n_succeeded;   /* alone, in this round */
    int awaits_marks;
    int is_counted;  /* in lii_mappings.n_consuming */
    int is_yielding; /* to another consumer's suspect */
} lii_suspects;

struct lii_consumer {
    lii_poller *poller;
    const lii_consumer_settings *settings;
    lii_runner *runners; /* all of them */
    uint64_t average_ns; /* of the handler */
    uint32_t n_samples;  /* in that average */
    uint32_t n_workers;  /* as of this turn */
    uint32_t n_letters;  /* dead letters that are out */
    uint32_t n_accepted; /* how many tasks may be out until refused_ms */
    uint64_t refused_ms;
    uint64_t letter_ms;  /* when the newest dead letter was handed out, or an overdue record has moved */
    uint64_t result_ms;  /* when a turn last got a result, or filled the empty queue */
    uint64_t extend_ms;  /* when visibility timeouts are next extended */
    uint64_t finish_ms;  /* when the finished records of running batches are next acknowledged; 0: none runs */
    int is_move_refused; /* the last dead letter of an overdue record has failed */
    int is_held;         /* as its source knows */
    int is_paused;       /* likewise */
    int is_full;         /* its memory budget is, and the log has that */
    int is_greedy;       /* it has taken all workers, and the log has that */
    int is_in_flight;    /* the mapping counts the tasks that are out as one batch */
    int is_delivering;   /* a shutdown waits for the dead letters */
    lii_breaker breaker;
    lii_suspects suspects;
    lii_spent_messages *redrive; /* NULL until it is needed */
    lii_blockage refusal;        /* since the function was last invoked */
    lii_blockage splitting;      /* while batches fail, and no record finishes or snoozes */
    pthread_mutex_t lock;        /* no other lock is taken under it */
    struct {
        lii_plan_task *first, *last; /* the queue */
        lii_plan_task *first_result, *last_result;
        lii_runner *idle;
        uint32_t n_queued;
        uint32_t n_active;  /* runners */
        uint32_t n_seeking; /* those of them that have no task, and will look for one */
        int has_tick;       /* a turn comes soon, so a result need not ask for one */
        int is_finishing;   /* the queued tasks may start during the shutdown */
    } locked;
    lii_plan_task *keys[LII_KEY_BUCKETS];
};

static inline lii_task *lii_task_of(lii_plan_task *task)
{
    return (lii_task *)(void *)task;
}

static inline const li_item *lii_task_item(const lii_plan_task *task)
{
    return lii_record_of(task->record)->item;
}

/* The result may point into text. */
static inline li_slice lii_task_name(const lii_consumer *c, const lii_task *task, char text[LII_RECORD_NAME_SIZE])
{
    const li_item *item = lii_task_item(&task->plan);

    if (!c->settings->ops.name)
        return item->sequence.len > 0 ? item->sequence : item->identifier;
    c->settings->ops.name(item, text);
    return lii_slice(text, LI_Z);
}

static inline void *lii_consumer_source(const lii_consumer *c)
{
    return c->poller->mapping->source.self;
}

/* Tells a source that stores them about the task's past and mark. */
static inline void lii_task_remember(const lii_consumer *c, lii_task *task, lii_record_mark mark)
{
    if (!c->settings->ops.remember || task->is_acknowledged)
        return;
    task->mark = mark;
    c->settings->ops.remember(lii_consumer_source(c), lii_task_item(&task->plan), task->past, mark);
}

static inline int lii_consumer_has_batches(const lii_consumer *c)
{
    return c->settings->options.batch_size > 1;
}

static inline int lii_consumer_is_polled(const lii_consumer_settings *s)
{
    return !s->handler && !s->options.batch_handler;
}

static inline uint32_t lii_call_size(const lii_plan_task *call)
{
    uint32_t n = 0;

    for (; call; call = call->with)
        n++;
    return n;
}

static inline uint32_t lii_suspects_count(const lii_suspects *s)
{
    return s->gathered.n + s->others.n + s->cleared.n;
}

static inline void lii_task_list_add(lii_task_list *list, lii_plan_task *task)
{
    LII_LIST_ADD(list->first, list->last, task);
    list->n++;
}

/* ---- consume.c */
void lii_consumer_removed(const li_mapping *mapping); /* its function and its destination go too */
void lii_consumer_settings_release(void *settings);   /* NULL is fine */

/* ---- mode.c */
extern const lii_poller_mode lii_consumer_mode;

/* ---- dispatch.c, in the mapping's turn */
uint32_t lii_consumer_count_unstarted(lii_consumer *consumer); /* of the calls that are out */
uint32_t lii_consumer_width(const lii_consumer *consumer);     /* the calls that its workers can run at once */
void lii_call_withdraw(lii_consumer *consumer, lii_plan_task *call);
void lii_call_regroup(lii_consumer *consumer,
                      lii_plan_task *call); /* withdraws a new one, after a change of batch_most */
void lii_consumer_begin_turn(lii_consumer *consumer, uint64_t now_ms);
void lii_consumer_run(lii_consumer *consumer, const lii_action *action, uint64_t now_ms);
void lii_consumer_withdraw(lii_consumer *consumer);                      /* the queued tasks go back to the plan */
uint64_t lii_consumer_end_turn(lii_consumer *consumer, uint64_t now_ms); /* returns when it needs the next */

/* ---- results.c, in the mapping's turn */
void lii_consumer_take_results(lii_poller *poller, uint64_t now_ms);
/* Acknowledges the finished records of running batches, if that is due. Returns when it is next due. */
uint64_t lii_consumer_acknowledge_early(lii_consumer *consumer, uint64_t now_ms);
void lii_task_condemn(lii_consumer *consumer, lii_task *task, uint64_t now_ms); /* it has crashed the process */
void lii_task_make_overdue(const lii_consumer *consumer, lii_task *task);       /* before the plan gets it */
void lii_task_count_letter(lii_consumer *consumer, const lii_task *task);
void lii_task_keep_letter(lii_consumer *consumer, lii_task *task, const char *error, uint64_t now_ms);
void lii_consumer_describe(lii_partition *partition, lii_held *held);

/* ---- breaker.c, in the mapping's turn */
void lii_breaker_note_failure(lii_consumer *consumer, lii_task *task, const char *error);
void lii_breaker_note_split(lii_consumer *consumer, const char *error);
int lii_breaker_sees_outage(const lii_consumer *consumer); /* it is open, because many different records have failed */
int lii_breaker_excuses(const lii_consumer *consumer);     /* failures use no attempts */
void lii_breaker_note_success(lii_consumer *consumer);
uint64_t lii_breaker_carry_out(lii_consumer *consumer, uint64_t now_ms); /* lii_poller_carry_out, within its limits */

/* ---- suspects.c, in the mapping's turn */
void lii_suspects_begin_turn(lii_consumer *consumer);
int lii_suspects_hold(lii_consumer *consumer, lii_task *task, uint64_t now_ms);     /* 0: it may start at once */
lii_task_list lii_suspects_release(lii_consumer *consumer, uint64_t now_ms);        /* those that may start now */
void lii_suspects_note_return(lii_consumer *consumer, lii_task *task, int has_run); /* for each result and withdrawal */
void lii_suspects_note_pause(lii_consumer *consumer, uint64_t now_ms);              /* one begins or ends */
void lii_suspects_withdraw(lii_consumer *consumer);
void lii_suspects_end_turn(lii_consumer *consumer);
void lii_suspects_close(lii_consumer *consumer);

/* ---- redrive.c, in the mapping's turn. Returns 1 if it has reported the task to the plan. */
int lii_redrive_take(lii_consumer *consumer, lii_task *task, uint64_t now_ms);

/* ---- hold.c, in the mapping's turn: the messages of a queue */
uint64_t lii_consumer_hold_ms(const lii_poller *poller); /* for li_fetch */
void lii_task_hold(const lii_poller *poller, lii_task *task, lii_plan_record *record);
uint64_t lii_task_held_until_ms(const lii_consumer *consumer, const lii_task *task); /* UINT64_MAX: there is no limit */
uint64_t lii_consumer_extend(lii_consumer *consumer, uint64_t now_ms);               /* returns when it is next due */
void lii_consumer_give_back(const lii_partition *queue, const lii_plan_task *tasks);

/* ---- call.c */
/* The tasks of one invocation. */
typedef struct lii_task_call {
    lii_batch_loan loan; /* first, so that its callbacks can find the rest */
    lii_consumer *consumer;
    lii_task **tasks; /* loan.n of them, with room for a full batch */
    const li_item **items;
    atomic_int is_late; /* its handler outlasts the timeout, and its attempt goes on */
    int is_repeated;    /* the explorer delivers them a second time, which has no results */
} lii_task_call;

void lii_call_lend(lii_task_call *call, lii_task *first);
void lii_call_report_timeout(const lii_task_call *call);
void lii_call_note_result(const lii_task_call *call, li_status status, const li_invoke_result *result);
/* Any thread. All unfinished tasks of the call get the outcome, and the first of them gets the error, which may be NULL. */
void lii_task_set_result(const lii_consumer *consumer, lii_task *first, lii_task_outcome outcome, const char *error);

/* ---- runner.c */
/* These two return 0 if memory runs out. The second invokes the task on this thread, for a caller in poll mode. */
int lii_runner_start(lii_consumer *consumer);
int lii_runner_invoke(lii_consumer *consumer, lii_task *task);
int lii_runners_overrun(lii_consumer *consumer, const lii_partition *partition); /* a handler outlasts its timeout */
void lii_runners_free(lii_consumer *consumer);
void lii_task_post(lii_consumer *consumer, lii_task *task); /* any thread: hands the result to the next turn */

/* ---- dead_letter.c: makes one attempt on a worker, and posts the task now or later */
void lii_task_send_dead_letter(lii_consumer *consumer, lii_task *task);

#endif
