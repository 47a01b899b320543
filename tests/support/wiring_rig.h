/* wiring_rig.h - restarts of a program whose store counts its writes, and can fail or kill the process at one of them. */
#ifndef TESTS_SUPPORT_WIRING_RIG_H
#define TESTS_SUPPORT_WIRING_RIG_H

#include "support/stepped_clock.h"

#define APP rig.w.engine
#define MUST(call) ck_assert_msg((call) == LI_OK, "%s: %s", #call, rig.err.text)
#define QUEUE_ARN(name) "arn:aws:sqs:us-east-1:000000000000:" name

static struct {
    void (*open_storage)(li_engine_options *options);
    li_store_ops real, ops;
    atomic_int n_writes, n_removals, n_listings;
    int kill_at, fail_at; /* the number of a write; 0: none */
    int is_0_7;           /* no origin and no mark is stored */
    int is_0_8;           /* no mark is stored or removed */
    int is_in_memory;     /* the next engine has no storage */
    int is_lambda;        /* the next engine is no job queue */
    const li_allocator *allocator;
    char log[8000];
} watched;

static inline int is_row_of(const li_store_change *change, const char *table)
{
    return change->table.len == strlen(table) && memcmp(change->table.ptr, table, change->table.len) == 0;
}

static inline li_status write_as_0_7(void *self, li_store_change change, li_error *err)
{
    static const char *const members[] = { "\"origin\"", "\"wired\"" };
    char row[2000];

    if (is_row_of(&change, "declared"))
        return LI_OK;
    ck_assert_uint_lt(change.value.len, sizeof row);
    memcpy(row, change.value.ptr, change.value.len);
    row[change.value.len] = '\0';
    for (int i = 0; i < 2; i++)
        if (strstr(row, members[i]))
            strstr(row, members[i])[1] = '_';
    change.value.ptr = row;
    return watched.real.write(self, &change, 1, err);
}

static inline li_status write_as_old_release(void *self, const li_store_change *changes, size_t n, li_error *err)
{
    li_store_change known[16];
    size_t n_known = 0;

    ck_assert_uint_le(n, 16);
    for (size_t i = 0; i < n; i++)
        if (!is_row_of(&changes[i], "shared-trigger-mark"))
            known[n_known++] = changes[i];
    if (n_known == 0)
        return LI_OK;
    if (watched.is_0_7 && n_known == 1 && !known->is_removal)
        return write_as_0_7(self, *known, err);
    return watched.real.write(self, known, n_known, err);
}

static inline li_status watch_write(void *self, const li_store_change *changes, size_t n, li_error *err)
{
    int number = ++watched.n_writes;

    if (number == watched.kill_at)
        raise(SIGKILL);
    if (number == watched.fail_at)
        return LI_E_IO;
    for (size_t i = 0; i < n; i++)
        if (changes[i].is_removal)
            watched.n_removals++;
    if (watched.is_0_7 || watched.is_0_8)
        return write_as_old_release(self, changes, n, err);
    return watched.real.write(self, changes, n, err);
}

static inline li_status watch_each(void *self, li_slice table, int32_t (*each)(void *, li_slice, li_slice), void *user)
{
    watched.n_listings++;
    return watched.real.each(self, table, each, user);
}

static inline void watch_log(void *self, int32_t level, const char *text, size_t len)
{
    size_t at;

    (void)self;
    if (level != LI_LOG_WARN)
        return;
    at = strlen(watched.log);
    snprintf(watched.log + at, sizeof watched.log - at, "%.*s\n", (int)len, text);
}

static inline void open_watched(li_engine_options *options)
{
    static const li_logger_ops ops = { sizeof ops, 1, LI_LOGGER_NO_HANDLERS, "test", watch_log };
    static const li_logger logger = { &ops, NULL };

    watched.open_storage(options);
    if (!watched.real.write) {
        watched.real = watched.ops = *options->store.ops;
        watched.ops.write = watch_write;
        watched.ops.each = watch_each;
    }
    options->store.ops = &watched.ops;
    options->logger = &logger;
    watched.n_writes = 0;
    watched.n_removals = 0;
    watched.log[0] = '\0';
}

static inline void wiring_set_up(void (*open_storage)(li_engine_options *options))
{
    memset(&watched, 0, sizeof watched);
    watched.open_storage = open_storage;
    rig_set_up(NULL);
}

/* Unlike li_function_add, this gives Lambda's timeout in a job queue too. */
static inline void add_brief_function(li_engine *engine, const char *name)
{
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;

    spec.name = li_z(name);
    spec.handler = note_run;
    spec.timeout_ms = 3000;
    MUST(li_function_add_with(engine, &spec, &rig.err));
}

static inline void open_app(void)
{
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;

    options.clock = rig.w.clock;
    options.allocator = watched.allocator;
    if (!watched.is_in_memory)
        open_watched(&options);
    if (watched.is_lambda)
        MUST(li_engine_new(&APP, &options, &rig.err));
    else
        MUST(li_jobs_open(&APP, NULL, NULL, NULL, &options, &rig.err));
    add_brief_function(APP, "job");
    MUST(li_function_add(APP, "scripted", scripted, &rig.w.script, &rig.err));
}

static inline void restart(void)
{
    rig_close();
    open_app();
}

static inline int32_t count_record(li_invocation *invocation, const li_batch_record *record, void *user)
{
    (void)invocation;
    (void)record;
    (void)user;
    rig.n_runs++;
    return LI_DONE;
}

/* Returns the number of triggers that fire. */
static inline uint64_t upload(li_engine *engine, const char *bucket)
{
    li_s3_occurrence object = LI_S3_OCCURRENCE_INIT;
    uint64_t n = 0;

    object.bucket = li_z(bucket);
    object.key = li_z("in/cat.jpg");
    MUST(li_s3_occur(engine, &object, &n, &rig.err));
    return n;
}

/* What engine::schedule does without keep(). */
static inline void put_schedule(const char *function, const char *id, const char *expression)
{
    li_trigger_spec spec = LI_TRIGGER_SPEC_INIT;
    char options[100];

    snprintf(options, sizeof options, "{\"expression\":\"%s\"}", expression);
    spec.kind = li_z("schedule");
    spec.function = li_z(function);
    spec.id = li_z(id);
    spec.options = li_z(options);
    spec.flags = LI_TRIGGER_DECLARED;
    MUST(li_trigger_put(APP, &spec, NULL, &rig.err));
}

static inline void add_trigger_id(void *ids, const li_trigger_info *info)
{
    strcat(strcat(ids, info->id), " ");
}

static inline const char *trigger_ids(void)
{
    static char ids[4000];

    ids[0] = '\0';
    li_trigger_each(APP, NULL, 0, add_trigger_id, ids);
    return ids;
}

static inline void skip_mapping(void *user, const li_mapping_info *info)
{
    (void)user;
    (void)info;
}

static inline size_t count_mappings(void)
{
    return li_mapping_each(APP, skip_mapping, NULL);
}

static inline li_function_info describe(const char *function)
{
    li_function_info info = { .size = sizeof info };

    MUST(li_function_describe(APP, function, LI_Z, NULL, 0, &info, &rig.err));
    return info;
}

static inline void copy_attributes(void *out, const char *json, size_t len)
{
    snprintf(out, 500, "%.*s", (int)len, json);
}

static inline const char *attributes_of(const char *function)
{
    static char json[500];

    MUST(li_function_get_attributes(APP, function, LI_Z, NULL, 0, copy_attributes, json, &rig.err));
    return json;
}

#endif
