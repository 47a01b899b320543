/* notice.c - failure records on their way to their destination, which may answer when the engine that sent them is being freed. */
#include "mapping/poller.h"

#include <stdio.h>

/* Whose answer is awaited. */
typedef struct awaited {
    lii_notice *notice;
    size_t i;                          /* of the run's letters */
    li_record_attribute key;
} awaited;

struct lii_notice {
    const li_allocator *allocator;
    pthread_mutex_t lock;              /* for what follows */
    lii_run *run;                      /* NULL: it is gone, and what the records were made of is here */
    size_t n_left;                     /* answers */
    lii_buf text;
    char target[LII_ON_FAILURE_MOST + 1];
    char function[sizeof ((li_mapping *)0)->info.function];
    char error[LII_PROBLEM - 16];      /* li_record.error of the first record */
    awaited answers[];
};

static void notice_free(lii_notice *notice)
{
    pthread_mutex_destroy(&notice->lock);
    lii_buf_fini(&notice->text);
    lii_free(notice->allocator, notice);
}

static lii_notice *notice_new(lii_run *run, size_t n)
{
    const lii_poller *p = run->lane->poller;
    lii_notice *notice = lii_calloc(p->allocator, 1, sizeof *notice + n * sizeof notice->answers[0]);

    if (!notice)
        return NULL;
    notice->allocator = p->allocator;
    notice->run = run;
    notice->n_left = n;
    pthread_mutex_init(&notice->lock, NULL);
    lii_buf_init(&notice->text, p->allocator);
    snprintf(notice->target, sizeof notice->target, "%s", p->on_failure);
    snprintf(notice->function, sizeof notice->function, "%s", p->mapping->info.function);
    return notice;
}

static void show_error(li_mapping *m, const char *error)
{
    pthread_mutex_lock(&m->registry->lock);
    snprintf(m->locked.undelivered, sizeof m->locked.undelivered, "PROBLEM: %s", error);
    m->locked.result = m->locked.undelivered;
    pthread_mutex_unlock(&m->registry->lock);
}

/* The last one is the run's answer. */
static void answered(void *user, li_status status)
{
    const awaited *a = user;
    lii_notice *notice = a->notice;
    lii_run *run;
    int is_last;

    pthread_mutex_lock(&notice->lock);
    run = notice->run;
    is_last = --notice->n_left == 0;
    if (run) {
        run->letters[a->i].is_sent = status == LI_OK;
        run->status = status == LI_OK ? run->status : status;
        if (status != LI_OK && a == notice->answers && notice->error[0])
            show_error(run->lane->poller->mapping, notice->error);
        if (is_last)
            lii_run_post(run);
    }
    pthread_mutex_unlock(&notice->lock);
    if (!run && is_last)
        notice_free(notice);
}

void lii_notice_end(lii_run *run)
{
    lii_notice *notice = run->notice;
    int is_answered;

    if (!notice)
        return;
    run->notice = NULL;
    pthread_mutex_lock(&notice->lock);
    is_answered = notice->n_left == 0;
    notice->run = NULL;
    if (!is_answered) {
        notice->text = run->text;
        lii_buf_init(&run->text, notice->allocator);
    }
    pthread_mutex_unlock(&notice->lock);
    if (is_answered)
        notice_free(notice);
}

static void send_letter(const lii_run *run, awaited *a)
{
    const lii_letter *letter = &run->letters[a->i];
    const lii_poller *p = run->lane->poller;
    li_slice more = lii_slice(run->text.data + letter->at + letter->len, letter->more);
    li_status status = run->status;
    li_record record;

    memset(&record, 0, sizeof record);
    record.size = sizeof record;
    record.kind = LI_RECORD_DESTINATION;
    record.id = run->id;
    record.time_ms = li_engine_now_ms(p->engine);
    record.target = lii_slice(a->notice->target, LI_Z);
    record.function_name = lii_slice(p->mapping->name, strcspn(p->mapping->name, ":"));
    record.function_arn = lii_slice(a->notice->function, LI_Z);
    record.body = lii_slice(run->text.data + letter->at, letter->len);
    if (a == a->notice->answers) {
        record.error = a->notice->error;
        record.error_size = sizeof a->notice->error;
    }
    if (letter->has_key) {
        a->key.name = lii_slice("key", 3);
        a->key.type = lii_slice("Binary", 6);
        a->key.value = more;
        record.attributes = &a->key;
        record.n_attributes = 1;
    } else {
        record.folder = more;
    }
    if (run->target)
        status = lii_destination_put(run->target, &record, answered, a);
    if (status != LI_OK)
        answered(a, status);
}

/* Behind the last answer the run is somebody else's. */
void lii_notice_send(lii_run *run)
{
    size_t i, n = 0, k = 0;
    lii_notice *notice;

    lii_notice_end(run);               /* of the try before */
    for (i = 0; i < run->n_letters; i++)
        n += !run->letters[i].is_sent;
    notice = run->notice = notice_new(run, n);
    run->status = LI_OK;
    if (!notice) {
        run->status = LI_E_NOMEM;
        lii_run_post(run);
        return;
    }
    if (!run->target)
        run->target = lii_destination_find(run->lane->poller->engine, run->lane->poller->on_failure, &run->status);
    for (i = 0; k < n; i++) {
        awaited *a = &notice->answers[k];

        if (run->letters[i].is_sent)
            continue;
        k++;
        a->notice = notice;
        a->i = i;
        send_letter(run, a);
    }
}
