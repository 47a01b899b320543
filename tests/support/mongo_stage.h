/* mongo_stage.h - a mapping of a change stream on a world that is stored, and a function that keeps what it was
 * given. */
#ifndef TESTS_SUPPORT_MONGO_STAGE_H
#define TESTS_SUPPORT_MONGO_STAGE_H

#include <poll.h>

#include "connector/mongo/mongo.h"
#include "stored.h"

#define CLUSTER "arn:aws:rds:us-east-1:000000000000:cluster:shop"

static world w;
static li_error err;
static char uuid[40];
static struct {
    int runs, fail_times;
    int n; /* whole documents, as they came */
    int ids[100];
    char event[8192]; /* the last */
} f;

static int32_t see(li_invocation *invocation, void *environment, void *user)
{
    size_t len;
    const char *payload = li_invocation_get_payload(invocation, &len);
    char *event = strndup(payload, len), *p;
    int fails = f.runs++ < f.fail_times;

    (void)environment, (void)user;
    snprintf(f.event, sizeof f.event, "%s", event);
    for (p = event; !fails && (p = strstr(p, "\"fullDocument\":{\"_id\":")) != NULL && f.n < 100; p++)
        f.ids[f.n++] = atoi(p + 22);
    free(event);
    if (fails)
        li_invocation_fail(invocation, "Boom", "as told");
    return fails ? LI_FAILED : LI_DONE;
}

/* An engine that goes on where the last one ended, with the server at uri. user: NULL, or who comes with "hush" as the
 * password. */
static void live(const char *uri, const char *user)
{
    li_endpoint place = { .size = sizeof place,
                          .service = li_z("docdb"),
                          .target = li_z("arn:aws:docdb:"),
                          .uri = li_z(uri),
                          .key = li_z(user),
                          .secret = li_z(user ? "hush" : NULL) };

    stored_open(&w, NULL);
    add_function(w.engine, "see", see, NULL);
    ck_assert_msg(li_engine_connect(w.engine, li_part_mongo(), &place, 1, &err) == LI_OK, "%s", err.text);
}

static li_status map(const char *config, int32_t position, uint64_t position_ms)
{
    li_mapping_spec spec = LI_MAPPING_SPEC_INIT;
    li_mapping *mapping = NULL;
    char properties[300];
    li_status status;

    snprintf(properties, sizeof properties, "{\"DocumentDBEventSourceConfig\":%s}", config);
    spec.source_arn = li_z(CLUSTER);
    spec.function = li_z("see");
    spec.properties = li_z(properties);
    spec.batch_size = 10;
    spec.position = position;
    spec.position_ms = position_ms;
    status = li_mapping_create(w.engine, &spec, &mapping, &err);
    snprintf(uuid, sizeof uuid, "%s", li_mapping_get_uuid(mapping));
    return status;
}

static void go_on(void)
{
    ck_assert_int_eq(li_clock_advance(w.clock, 100 * LI_MS_NS, NULL), LI_OK);
    li_engine_run_until_idle(w.engine, NULL);
    poll(NULL, 0, 1);
}

static void wait_for(const int *number, int least)
{
    int i;

    for (i = 0; i < 20000 && __atomic_load_n(number, __ATOMIC_ACQUIRE) < least; i++)
        go_on();
    ck_assert_int_ge(__atomic_load_n(number, __ATOMIC_ACQUIRE), least);
}

static void check_ids(int from, int to)
{
    int i;

    wait_for(&f.n, to - from);
    for (i = 0; i < f.n; i++)
        ck_assert_int_eq(f.ids[i], from + i);
}

#endif
