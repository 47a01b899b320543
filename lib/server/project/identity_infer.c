/* identity_infer.c - works out the stack name, region and account of data that has no record of them, because release
 * 0.2 or 0.3 wrote it. identity.c calls it.
 *
 * The template is read with a marker in place of each value. This turns a name such as ${AWS::StackName}-ship into a
 * pattern, and the stored name "shop-ship" then gives the value. ARNs of local resources in stored settings give the
 * region and the account too. Other ARNs say nothing, because they may belong to any account. */
#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "server/project/identity.h"

static const identity markers = { { "zq9x", "zq-marker-9", "999000999000" } };

enum { MAX_CANDIDATES = 32, MAX_CALLS = 100 };

typedef struct candidate {
    char value[IDENTITY_SIZE];
    size_t n_matches;
} candidate;

typedef struct inference {
    candidate candidates[N_IDENTITY_FIELDS][MAX_CANDIDATES]; /* the first one of a field is the expected value */
    int n_calls;                                             /* of the template, that were compared with the data */
} inference;

static void note_values(inference *in, const identity *values)
{
    int field, i;

    for (field = 0; field < N_IDENTITY_FIELDS; field++) {
        for (i = 0; values->values[field][0] && i < MAX_CANDIDATES; i++) {
            candidate *c = &in->candidates[field][i];

            if (!c->value[0])
                memcpy(c->value, values->values[field], IDENTITY_SIZE);
            if (strcmp(c->value, values->values[field]) == 0) {
                c->n_matches++;
                break;
            }
        }
    }
}

/* A pattern can match by accident, as STACK-ship matches shop-fast-ship. The expected value therefore wins if anything
 * supports it, and otherwise the value with the most matches. */
static void choose_values(const inference *in, identity *found)
{
    int field, i;

    for (field = 0; field < N_IDENTITY_FIELDS; field++) {
        const candidate *all = in->candidates[field], *best = all;

        for (i = 1; all[0].n_matches == 0 && i < MAX_CANDIDATES; i++)
            if (all[i].n_matches > best->n_matches)
                best = &all[i];
        if (best->n_matches > 0 && !found->values[field][0])
            memcpy(found->values[field], best->value, IDENTITY_SIZE);
    }
}

/* ---- patterns */

static int is_possible(int field, const char *value)
{
    static const char letters[] = "abcdefghijklmnopqrstuvwxyz";
    size_t len = strlen(value);

    if (field == IDENTITY_ACCOUNT)
        return len == 12 && strspn(value, "0123456789") == len;
    if (field == IDENTITY_STACK_NAME)
        return !strpbrk(value, ":/ \"");
    if (strspn(value, letters) != 2 && strncmp(value, "eusc-", 5) != 0)
        return 0;
    return !strpbrk(value, ":/ \"") && strchr(value, '-') != strrchr(value, '-') &&
           isdigit((unsigned char)value[len - 1]);
}

/* Returns the field whose marker begins the pattern, or -1. */
static int find_marker(const char *pattern)
{
    int field;

    for (field = 0; field < N_IDENTITY_FIELDS; field++)
        if (strncmp(pattern, markers.values[field], strlen(markers.values[field])) == 0)
            return field;
    return -1;
}

/* Returns whether the text matches, and then leaves the markers' values in bound. It recurses once for each field. */
static int match(const char *pattern, const char *text, identity *bound)
{
    char *value = NULL;
    int field = -1;
    size_t len;

    while (*pattern) {
        field = find_marker(pattern);
        if (field < 0) {
            if (*pattern++ != *text++)
                return 0;
            continue;
        }
        value = bound->values[field];
        if (!value[0])
            break;
        if (strncmp(text, value, strlen(value)) != 0)
            return 0;
        pattern += strlen(markers.values[field]);
        text += strlen(value);
    }
    if (!*pattern || !value)
        return !*text;
    for (len = strnlen(text, IDENTITY_SIZE - 1); len > 0; len--) {
        snprintf(value, IDENTITY_SIZE, "%.*s", (int)len, text);
        if (is_possible(field, value) && match(pattern, text, bound))
            return 1;
    }
    value[0] = '\0';
    return 0;
}

static void match_text(inference *in, const char *pattern, const char *text)
{
    identity bound = { { "" } };

    if (match(pattern, text, &bound))
        note_values(in, &bound);
}

/* Matches the strings that are at the same position in both documents. */
static void match_documents(inference *in, const cJSON *pattern, const cJSON *stored)
{
    const cJSON *each, *other;

    if (!pattern || !stored)
        return;
    if (cJSON_IsString(pattern) && cJSON_IsString(stored))
        match_text(in, pattern->valuestring, stored->valuestring);
    other = stored->child;
    cJSON_ArrayForEach(each, pattern) {
        match_documents(in, each, each->string ? lii_doc_get(stored, each->string) : other);
        if (other)
            other = other->next;
    }
}

/* ---- the template */

static li_project *read_with(const server_options *o, const identity *values)
{
    server_options changed = *o;

    changed.stack_name = values->values[IDENTITY_STACK_NAME];
    changed.region = values->values[IDENTITY_REGION];
    changed.account = values->values[IDENTITY_ACCOUNT];
    return template_read_quietly(&changed);
}

/* The record lists what the template has created. Its entries have no logical ID in release 0.2. */
static void match_record(inference *in, const cJSON *record, const li_template_call *call, const cJSON *input)
{
    const cJSON *entry;

    cJSON_ArrayForEach(entry, record) {
        const char *id = member_text(entry, "LogicalId");

        if (strcmp(member_text(entry, "Call"), call->name) == 0 && (!id[0] || strcmp(id, call->logical_id) == 0))
            match_documents(in, input, lii_doc_get(entry, "Input"));
    }
}

/* A cluster of release 0.2 has no record, so a name is compared with all stored names of its kind. */
static void match_names(inference *in, const stored_rows *rows, const cJSON *input)
{
    const cJSON *row;

    cJSON_ArrayForEach(row, lii_doc_get(rows->tables, "function")) {
        match_text(in, member_text(input, "FunctionName"), row->string);
    }
    cJSON_ArrayForEach(row, lii_doc_get(rows->tables, "local-queue")) {
        match_text(in, member_text(input, "QueueName"), row->string);
    }
}

static int has_marker(const char *text)
{
    int field;

    for (field = 0; text && field < N_IDENTITY_FIELDS; field++)
        if (strstr(text, markers.values[field]))
            return 1;
    return 0;
}

/* Each call is compared with all stored resources, so their number is limited. */
static li_status match_calls(inference *in, const stored_rows *rows, const li_template *read, const cJSON *record)
{
    const li_template_call *call;
    size_t i;

    for (i = 0; in->n_calls < MAX_CALLS && (call = li_template_get_call(read, i)) != NULL; i++) {
        cJSON *input;

        if (!has_marker(call->input))
            continue;
        if (lii_doc_parse(call->input, strlen(call->input), &input) == LI_E_NOMEM)
            return LI_E_NOMEM;
        if (record)
            match_record(in, record, call, input);
        else
            match_names(in, rows, input);
        in->n_calls++;
        cJSON_Delete(input);
    }
    return LI_OK;
}

static li_status match_template(inference *in, const server_options *o, const stored_rows *rows, const identity *marked)
{
    const char *saved = member_text(lii_doc_get(rows->tables, "template"), "stack");
    li_status status = LI_OK;
    cJSON *record;
    li_project *p;
    size_t i;

    if (lii_doc_parse(saved, strlen(saved), &record) == LI_E_NOMEM)
        return LI_E_NOMEM;
    p = read_with(o, marked);
    for (i = 0; status == LI_OK && li_project_get_template(p, i); i++)
        status = match_calls(in, rows, li_project_get_template(p, i), record);
    cJSON_Delete(record);
    li_project_free(p);
    return status;
}

/* ---- ARNs in stored settings */

static const struct {
    const char *service, *prefix; /* the text before the name in an ARN's resource */
    const char *table;            /* its keys are the names of the local resources */
} kinds[] = {
    { "sqs", "", "local-queue" },
    { "kinesis", "stream/", "stream" },
    { "sns", "", "topic" },
    { "lambda", "function:", "function" },
};

enum { N_KINDS = sizeof kinds / sizeof kinds[0] };

/* With an endpoint, a resource of another account may have the same name as a local one. */
static li_status index_local_names(const server_options *o, const stored_rows *rows, int kind, lii_table *names)
{
    cJSON *row;

    if (o->is_real_aws || endpoints_find(o, kinds[kind].service))
        return LI_OK;
    cJSON_ArrayForEach(row, lii_doc_get(rows->tables, kinds[kind].table)) {
        if (lii_table_put(names, row->string, strlen(row->string), row, NULL) != LI_OK)
            return LI_E_NOMEM;
    }
    return LI_OK;
}

static void match_arn(inference *in, const lii_table names[N_KINDS], const char *arn)
{
    identity found = { { "" } };
    char service[20];
    int kind, at = 0;

    sscanf(arn, "arn:%*[^:]:%19[^:]:%63[^:]:%12[0-9]:%n", service, found.values[IDENTITY_REGION],
           found.values[IDENTITY_ACCOUNT], &at);
    for (kind = 0; at > 0 && kind < N_KINDS; kind++) {
        size_t len = strlen(kinds[kind].prefix);
        const char *name;

        if (strcmp(service, kinds[kind].service) != 0 || strncmp(arn + at, kinds[kind].prefix, len) != 0)
            continue;
        name = arn + at + len;
        if (lii_table_get(&names[kind], name, strcspn(name, ":")))
            note_values(in, &found);
    }
}

/* Only the top-level members of a row are sources and destinations. Nested ones include environment variables. */
static li_status match_rows(inference *in, const lii_table names[N_KINDS], const cJSON *table)
{
    const cJSON *row, *each;

    cJSON_ArrayForEach(row, table) {
        cJSON *value;

        if (lii_doc_parse(row->valuestring, strlen(row->valuestring), &value) == LI_E_NOMEM)
            return LI_E_NOMEM;
        cJSON_ArrayForEach(each, value) {
            if (cJSON_IsString(each))
                match_arn(in, names, each->valuestring);
        }
        cJSON_Delete(value);
    }
    return LI_OK;
}

static li_status match_settings(inference *in, const server_options *o, const stored_rows *rows)
{
    static const char *const tables[] = { "mapping", "event-config", "function", "trigger", NULL };
    li_status status = LI_OK;
    lii_table names[N_KINDS];
    int i;

    for (i = 0; i < N_KINDS; i++)
        lii_table_init(&names[i], &lii_malloc_allocator);
    for (i = 0; status == LI_OK && i < N_KINDS; i++)
        status = index_local_names(o, rows, i, &names[i]);
    for (i = 0; status == LI_OK && tables[i]; i++)
        status = match_rows(in, names, lii_doc_get(rows->tables, tables[i]));
    for (i = 0; i < N_KINDS; i++)
        lii_table_fini(&names[i]);
    return status;
}

/* ---- both */

static void fill_empty_fields(identity *to, const identity *from)
{
    int field;

    for (field = 0; field < N_IDENTITY_FIELDS; field++)
        if (!to->values[field][0])
            memcpy(to->values[field], from->values[field], IDENTITY_SIZE);
}

li_status identity_infer(const server_options *o, const stored_rows *rows, const identity *expected, identity *found)
{
    int is_of_0_2 = rows->schema < SCHEMA_OF_0_3;
    int may_have_stack = lii_doc_get(rows->tables, "template") || (is_of_0_2 && !o->data);
    int needs_template = o->template && may_have_stack && !found->values[IDENTITY_STACK_NAME][0];
    inference in = { .n_calls = 0 };
    li_status status = LI_OK;
    int field;

    for (field = 0; field < N_IDENTITY_FIELDS; field++)
        memcpy(in.candidates[field][0].value, expected->values[field], IDENTITY_SIZE);
    if (needs_template)
        status = match_template(&in, o, rows, &markers);
    choose_values(&in, found);
    if (status == LI_OK && !(found->values[IDENTITY_REGION][0] && found->values[IDENTITY_ACCOUNT][0]))
        status = match_settings(&in, o, rows);
    choose_values(&in, found);
    /* A template that looks the region or the account up in its Mappings cannot be read with their markers. */
    if (status == LI_OK && needs_template && in.n_calls == 0) {
        identity marked = *found;

        fill_empty_fields(&marked, expected);
        memcpy(marked.values[IDENTITY_STACK_NAME], markers.values[IDENTITY_STACK_NAME], IDENTITY_SIZE);
        status = match_template(&in, o, rows, &marked);
        choose_values(&in, found);
    }
    /* Clients may have kept ARNs, so the values of 0.2 stay even if nothing that is stored contains them. */
    if (is_of_0_2)
        fill_empty_fields(found, expected);
    return status;
}
