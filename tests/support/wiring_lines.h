/* wiring_lines.h - the lines of the programs in the tests of declared wiring, the events that they get, and what an
 * operator can see of them. Each event has a tag, by which expect_runs knows it. */
#ifndef TESTS_SUPPORT_WIRING_LINES_H
#define TESTS_SUPPORT_WIRING_LINES_H

#include "support/wiring_processes.h"

#define TOPIC "arn:aws:sns:us-east-1:000000000000:"

/* ---- lines */

static inline void add(process *p, const char *function)
{
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;
    int i = 0;

    spec.name = li_z(function);
    spec.handler = handle_event;
    spec.user = p;
    spec.timeout_ms = REGISTERED_TIMEOUT_MS;
    OK(li_function_add_with(p->engine, &spec, &site.err));
    while (p->functions[i])
        i++;
    p->functions[i] = function;
}

/* Subscribes to the messages of one color, or to all if that is NULL. */
static inline void on_topic(process *p, const char *function, const char *topic, const char *color)
{
    char options[TEXT_SIZE] = "";

    append(options, "{\"topic\":\"" TOPIC "%s\"", topic);
    if (color)
        append(options, ",\"filterScope\":\"MessageBody\",\"filterPolicy\":{\"color\":[\"%s\"]}", color);
    append(options, "}");
    OK(li_function_on(p->engine, function, "sns", options, &site.err));
}

static inline const char *each_minute(const char *tag)
{
    static char options[200];

    snprintf(options, sizeof options, "{\"expression\":\"cron(* * * * ? *)\",\"input\":\"\\\"<%s>\\\"\"}", tag);
    return options;
}

static inline void on_schedule(process *p, const char *function, const char *tag)
{
    OK(li_function_on(p->engine, function, "schedule", each_minute(tag), &site.err));
}

static inline li_trigger_spec schedule_spec(const char *function, const char *id, const char *tag)
{
    li_trigger_spec spec = LI_TRIGGER_SPEC_INIT;

    spec.kind = li_z("schedule");
    spec.function = li_z(function);
    if (id)
        spec.id = li_z(id);
    spec.options = li_z(each_minute(tag));
    return spec;
}

/* What engine.schedule does in C++. Its default ID is the name of the function. */
static inline li_status try_schedule(process *p, const char *function, const char *id, const char *tag)
{
    li_trigger_spec spec = schedule_spec(function, id, tag);

    spec.flags = LI_TRIGGER_DECLARED;
    return li_trigger_put(p->engine, &spec, NULL, &site.err);
}

static inline void schedule(process *p, const char *function, const char *id, const char *tag)
{
    OK(try_schedule(p, function, id, tag));
}

/* The same with keep(). The CLI and the API make this call too. */
static inline void keep_schedule(process *p, const char *function, const char *id, const char *tag)
{
    li_trigger_spec spec = schedule_spec(function, id, tag);

    OK(li_trigger_put(p->engine, &spec, NULL, &site.err));
}

/* The process may have added it already. */
static inline void need_queue(process *p, const char *queue)
{
    li_status status = li_local_queue_add(p->engine, queue, NULL, 0, &site.err);

    if (status != LI_E_CONFLICT)
        OK(status);
}

static inline void on_queue(process *p, const char *function, const char *queue, int batch_size)
{
    li_mapping_spec spec = LI_MAPPING_SPEC_INIT;

    spec.batch_size = (uint32_t)batch_size;
    need_queue(p, queue);
    OK(li_function_on_queue(p->engine, function, queue, &spec, &site.err));
}

static inline void set_variable(process *p, const char *function, const char *value)
{
    OK(li_function_set_variable(p->engine, function, "DRY_RUN", value, &site.err));
}

static inline void set_option(process *p, const char *function, int32_t option, int number)
{
    OK(li_function_set_option(p->engine, function, option, number, NULL, &site.err));
}

static inline void prune(process *p)
{
    OK(li_engine_prune(p->engine, &site.err));
}

/* ---- events */

/* The tag is TOPIC-COLOR. Returns the number of subscriptions that fire. */
static inline int publish(process *p, const char *topic, const char *color)
{
    uint64_t n = 0;
    char event[300];

    snprintf(event, sizeof event,
             "{\"topic\":\"" TOPIC "%s\",\"message\":\"{\\\"color\\\":\\\"%s\\\",\\\"tag\\\":\\\"<%s-%s>\\\"}\"}",
             topic, color, topic, color);
    OK(li_trigger_occur(up_to_date(p), "sns", LI_Z, event, LI_Z, &n, &site.err));
    return (int)n;
}

/* A tick moves the process's clock, but not PostgreSQL's. Until it notices that, it would date a message in the future. */
static inline void compare_clocks_by_a_write(process *p)
{
    const li_store_change row = { .table = { "test", 4 }, .key = { "none", 4 }, .is_removal = 1 };

    OK(li_settings_write(p->engine, &row, 1, &site.err));
}

/* The tag is the name of the queue. */
static inline void send_message(process *p, const char *queue)
{
    char text[WORD_SIZE];

    snprintf(text, sizeof text, "<%s>", queue);
    compare_clocks_by_a_write(p);
    OK(li_message_send(up_to_date(p), queue, text, &site.err));
}

/* Checks which function gets a message while only this process is stepped. NULL: none does. */
static inline void check_reader(process *p, const char *queue, const char *function, int line)
{
    char words[WORD_SIZE] = "";
    li_local_queue *found;

    if (function)
        snprintf(words, sizeof words, "%s:%s@%c", function, queue, p->name);
    send_message(p, queue);
    check_runs(p, words, line);
    OK(li_local_queue_find(p->engine, queue, LI_Z, &found));
    if (function) {
        WAIT_WHILE(li_local_queue_count(found) > 0)
            step(p);
        return;
    }
    ck_assert_msg(li_local_queue_count(found) == 1, "%s, line %d: %c reads %s", site.where, line, p->name, queue);
    OK(li_local_queue_clear(found));
}

#define expect_reader(p, queue, function) check_reader((p), (queue), (function), __LINE__)

/* ---- what is stored */

typedef struct trigger_search {
    const char *kind;
    const char *text; /* a part of the options */
    int n;
    li_trigger_info last; /* without its pointers */
} trigger_search;

static inline void match_trigger(void *user, const li_trigger_info *info)
{
    trigger_search *search = user;
    char options[TEXT_SIZE] = "";

    append(options, "%.*s", (int)info->options_len, info->options);
    if (strcmp(info->kind, search->kind) != 0 || !strstr(options, search->text))
        return;
    search->n++;
    search->last = *info;
}

static inline trigger_search find_triggers(process *p, const char *function, const char *kind, const char *text)
{
    trigger_search search = { .kind = kind, .text = text };

    li_trigger_each(up_to_date(p), function, LI_Z, match_trigger, &search);
    return search;
}

static inline const char *trigger_id(process *p, const char *function, const char *kind, const char *text)
{
    static trigger_search found;

    found = find_triggers(p, function, kind, text);
    return found.last.id;
}

typedef struct mapping_search {
    const char *function;
    const char *source; /* the end of its ARN */
    int n;
    li_mapping_info last;
} mapping_search;

static inline void match_mapping(void *user, const li_mapping_info *info)
{
    mapping_search *search = user;
    const char *end = info->source_arn + strlen(info->source_arn) - strlen(search->source);

    if (strcmp(info->function, search->function) != 0 || strcmp(end, search->source) != 0)
        return;
    search->n++;
    search->last = *info;
}

static inline mapping_search find_mappings(process *p, const char *function, const char *source)
{
    mapping_search search = { .function = function, .source = source };

    li_mapping_each(up_to_date(p), match_mapping, &search);
    return search;
}

static inline const char *mapping_uuid(process *p, const char *function, const char *source)
{
    static mapping_search found;

    found = find_mappings(p, function, source);
    return found.last.uuid;
}

static inline li_function_info describe(process *p, const char *function)
{
    li_function_info info = { .size = sizeof info };

    OK(li_function_describe(up_to_date(p), function, LI_Z, NULL, 0, &info, &site.err));
    return info;
}

static inline void copy_attributes(void *text, const char *json, size_t len)
{
    append(text, "%.*s", (int)len, json);
}

/* Returns "" if the function has no such variable. */
static inline const char *stored_variable(process *p, const char *function, const char *name)
{
    static char json[TEXT_SIZE];
    char key[WORD_SIZE];
    char *value;

    json[0] = '\0';
    OK(li_function_get_attributes(up_to_date(p), function, LI_Z, NULL, 0, copy_attributes, json, &site.err));
    snprintf(key, sizeof key, "\"%s\":\"", name);
    value = strstr(json, key);
    if (!value)
        return "";
    value += strlen(key);
    value[strcspn(value, ",}") - 1] = '\0';
    return value;
}

static inline const char *seen_variable(process *p, const char *function)
{
    up_to_date(p);
    ask_handler(p, function);
    return site.variable;
}

static inline int seen_timeout_ms(process *p, const char *function)
{
    up_to_date(p);
    ask_handler(p, function);
    return site.timeout_ms;
}

#endif
