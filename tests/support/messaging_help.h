/* messaging_help.h - what the tests of queues, topics and streams share: an engine on a store that commits only when it
 * is told to, requests to SQS, SNS, EventBridge and Kinesis without a socket, and a function "keeper" that collects its
 * events. */
#ifndef TESTS_SUPPORT_MESSAGING_HELP_H
#define TESTS_SUPPORT_MESSAGING_HELP_H

#include "api_help.h"
#include "stored.h"

#define SQS(name) "arn:aws:sqs:us-east-1:000000000000:" name
#define SNS(name) "arn:aws:sns:us-east-1:000000000000:" name
#define BUS(name) "arn:aws:events:us-east-1:000000000000:event-bus/" name

static world w;
static char kept[65536];

static struct {
    struct {
        const li_store_change *changes;
        size_t n;
        li_store_done done;
        void *user;
    } pending[64];
    size_t n_pending;
    int n_submits;
    int is_held; /* submits wait for commit() */
} disk;

static inline void commit(void)
{
    while (disk.n_pending > 0) {
        li_store_done done = disk.pending[0].done;
        void *user = disk.pending[0].user;
        li_status status = stored_write(stored_now.store.self, disk.pending[0].changes, disk.pending[0].n, NULL);

        memmove(disk.pending, disk.pending + 1, --disk.n_pending * sizeof disk.pending[0]);
        done(user, status);
    }
}

static inline li_status disk_submit(void *self, const li_store_change *changes, size_t n, li_store_done done,
                                    void *user)
{
    (void)self;
    ck_assert_uint_lt(disk.n_pending, sizeof disk.pending / sizeof disk.pending[0]);
    disk.pending[disk.n_pending].changes = changes;
    disk.pending[disk.n_pending].n = n;
    disk.pending[disk.n_pending].done = done;
    disk.pending[disk.n_pending++].user = user;
    disk.n_submits++;
    if (!disk.is_held)
        commit();
    return LI_OK;
}

static inline li_status disk_write(void *self, const li_store_change *changes, size_t n, li_error *err)
{
    commit();
    return stored_write(self, changes, n, err);
}

static inline int32_t keep(li_invocation *invocation, void *environment, void *user)
{
    size_t len;
    const char *payload = li_invocation_get_payload(invocation, &len);

    (void)environment, (void)user;
    snprintf(kept + strlen(kept), sizeof kept - strlen(kept), "%.*s\n", (int)len, payload);
    return LI_DONE;
}

static inline void messaging_open(uint64_t start_ms)
{
    stored_open_at(&w, NULL, start_ms);
    ck_assert_int_eq(li_config_set(w.engine, "local_sources.store", 1, NULL), LI_OK);
    ck_assert_int_eq(
        li_api_new(w.engine, &(li_api_options){ .size = sizeof(li_api_options), .flags = LI_API_ADMIN }, &api), LI_OK);
    add_function(w.engine, "keeper", keep, NULL);
}

static inline void messaging_close(void)
{
    ck_assert_int_eq(li_api_free(api), LI_OK);
    world_free(&w);
}

static inline void messaging_set_up(void)
{
    memset(&disk, 0, sizeof disk);
    kept[0] = '\0';
    stored_new();
    stored_now.ops.submit = disk_submit;
    stored_now.ops.write = disk_write;
    messaging_open(0);
}

static inline void messaging_tear_down(void)
{
    messaging_close();
    stored_end();
}

static inline void restart(void)
{
    uint64_t now_ms = li_engine_now_ms(w.engine);

    messaging_close();
    messaging_open(now_ms);
}

/* Text with ' in place of ", and ` in place of \". */
static inline const char *quoted(const char *text)
{
    static char rooms[4][16384];
    static unsigned next;
    char *room = rooms[next++ % 4], *to = room;

    ck_assert_uint_lt(strlen(text), sizeof rooms[0] / 2);
    for (; *text; text++) {
        if (*text == '`')
            *to++ = '\\';
        *to++ = *text == '\'' || *text == '`' ? '"' : *text;
    }
    *to = '\0';
    return room;
}

/* Without an operation, the body is a form. The status is 0 until the request is answered. */
static inline int call_with(const char *service, const char *path, const char *operation, const char *body,
                            const char *name, const char *value)
{
    char scope[200], target[80];
    li_api_header headers[] = { { li_z("Authorization"), li_z(scope) },
                                { li_z("Content-Type"), li_z(operation ? "application/x-amz-json-1.0"
                                                                       : "application/x-www-form-urlencoded") },
                                { li_z(name), li_z(value) },
                                { li_z("X-Amz-Target"), li_z(target) } };

    snprintf(scope, sizeof scope,
             "AWS4-HMAC-SHA256 Credential=made-up/20260101/us-east-1/%s/aws4_request, SignedHeaders=host, Signature=0",
             service);
    snprintf(target, sizeof target, "Service.%s", operation ? operation : "");
    return ask_with("POST", path, headers, operation ? 4 : 3, li_z(quoted(body)));
}

#define HAS(text, part) check_contains(text, quoted(part))
#define LACKS(text, part) check_lacks(text, quoted(part))
#define CALL(service, operation, request, expected, part)                                                  \
    do {                                                                                                   \
        call_with(service, "/", operation, request, "Host", "localhost");                                  \
        ck_assert_msg(got.status == (expected), "%s: %d %s", request, got.status, got.body);               \
        HAS(got.body, part);                                                                               \
    } while (0)
#define TO_SQS(operation, request, expected, part) CALL("sqs", operation, request, expected, part)
#define TO_SNS(form, expected, part) CALL("sns", NULL, form, expected, part)

/* Receive all visible messages of a queue with all their attributes, and return the response. */
static inline const char *receive(const char *queue)
{
    char request[300];

    snprintf(request, sizeof request,
             "{'QueueUrl':'%s','MaxNumberOfMessages':10,'AttributeNames':['All'],'MessageAttributeNames':['All']}",
             queue);
    TO_SQS("ReceiveMessage", request, 200, "");
    return got.body;
}

static inline li_local_queue *queue_named(const char *name)
{
    li_local_queue *queue;

    ck_assert_msg(li_local_queue_find(w.engine, name, LI_Z, &queue) == LI_OK, "no queue %s", name);
    return queue;
}

/* The bodies of a queue's messages, each followed by a space. */
static inline const char *bodies(const char *queue)
{
    static char text[16384];
    size_t i;

    text[0] = '\0';
    for (i = 0; i < li_local_queue_count(queue_named(queue)); i++)
        snprintf(text + strlen(text), sizeof text - strlen(text), "%.4000s ", message(queue_named(queue), i));
    return text;
}

#endif
