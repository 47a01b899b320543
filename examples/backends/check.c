/* Runs the contract checks on the destination, queue, store and source beside this file. */
#include <lambdainvoke/contract.h>

#include "destination.h"
#include "queue.h"
#include "source.h"
#include "store.h"

static li_status store_open(void *user, li_store *store)
{
    (void)user;
    *store = (li_store){ &rows_ops, NULL };
    return LI_OK;
}

static void store_close(void *user, li_store *store)
{
    (void)user;
    (void)store;
    rows_free(rows);
    rows = NULL;
}

/* With is_new 0, the messages stay, as after a restart. */
static li_status source_open(void *user, int32_t is_new, li_source *source)
{
    (void)user;
    if (is_new)
        n_messages = 0;
    *source = (li_source){ &inbox_ops, NULL };
    return LI_OK;
}

/* Lets the visibility timeout pass. The inbox has none, because its close returns the messages. */
static void source_pass(void *user)
{
    (void)user;
}

static uint64_t source_now_ms(void *user)
{
    (void)user;
    return 1700000000000;
}

static void queue_close(void *user, li_queue *queue)
{
    (void)user;
    list_free(queue->self);
}

static li_status archive_open(void *user, li_destination *d)
{
    (void)user;
    *d = (li_destination){ &archive_ops, NULL };
    return LI_OK;
}

static void archive_close(void *user, li_destination *d)
{
    (void)user;
    (void)d;
    for (size_t i = 0; i < n_records; i++)
        free(records[i].body);
    n_records = 0;
}

/* Returns how many records have this ID, and copies the body of the last one. */
static uint32_t archive_taken(void *user, const li_id *id, char *body, size_t size, size_t *len)
{
    uint32_t n = 0;

    (void)user;
    for (size_t i = 0; i < n_records; i++) {
        if (memcmp(&records[i].id, id, sizeof *id) != 0)
            continue;
        *len = records[i].len < size ? records[i].len : size;
        memcpy(body, records[i].body, *len);
        n++;
    }
    return n;
}

static void report(void *user, const char *suite, const char *rule, int32_t verdict, const char *why)
{
    (void)user;
    if (verdict == LI_CONTRACT_FAILED)
        printf("%s, rule %s: %s\n", suite, rule, why);
}

int main(void)
{
    li_contract_destination_env archive = { .open = archive_open, .close = archive_close, .taken = archive_taken };
    li_contract_queue_env queue = { .open = list_new, .close = queue_close };
    li_contract_store_env store = { .open = store_open, .close = store_close };
    li_contract_source_env source = { .n_many = 324,
                                      .open = source_open,
                                      .put = inbox_send,
                                      .pass = source_pass,
                                      .now_ms = source_now_ms,
                                      .arn = "inbox://orders" };
    li_contract c;

    li_contract_init(&c, NULL, report, NULL); /* the second argument can name a single rule */
    li_contract_destination(&c, &archive);
    li_contract_queue(&c, &queue);
    li_contract_store(&c, &store);
    li_contract_source(&c, &source);
    fputs(c.left_out, stdout); /* the rules that lack a function of this test, such as pass */
    printf("%u passed, %u failed, %u not claimed\n", c.n_passed, c.n_failed, c.n_not_claimed);
    return c.n_failed != 0 || c.n_left_out != 0 || c.n_passed == 0;
}
