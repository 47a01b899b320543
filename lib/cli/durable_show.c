/* durable_show.c - prints the history of a durable execution as a timeline for `lambdainvoke durable show`, with one
 * operation on each line of at most 80 columns. */
#include "cli/durable.h"

#include <stdlib.h>
#include <string.h>

#include <lambdainvoke/lambdainvoke.h>

#include "base/table.h"
#include "cli/cli.h"

enum { NAME = 18, KIND = 8, BAR = 26 };

typedef struct operation operation;
struct operation {
    operation *inside, *last_inside, *next; /* its children, in the order of their start, and the next one beside it */
    lii_json_value id, name, callback, error;
    const char *kind, *state; /* "Step" and what came last: "Started", "Failed" */
    double start, end, due;   /* seconds; due 0: nothing is awaited */
    int depth, attempts;
};

typedef struct line {
    operation *operations, top; /* of top only its children count */
    size_t n;
    lii_table by_id;
    double start, last, end;          /* of the execution, of what is known, and of what is shown */
    double paused;                    /* since then; 0: it is not */
    lii_json_value error, turn_error; /* of the execution, of its last turn */
    int is_over;                      /* the execution has ended, and with it what was open */
    int deepest;
} line;

static double number(lii_json_value v)
{
    if (v.type != LII_JSON_NUMBER)
        return 0;
    return strtod(v.ptr, NULL);
}

/* Types of events are made of a kind of operations and what happened to one. */
static const struct {
    const char *kind, *shown;
} kinds[] = { { "Step", "step" },
              { "Wait", "wait" },
              { "Callback", "callback" },
              { "ChainedInvoke", "invoke" },
              { "Context", "child" } };

static operation *find(line *l, lii_json_value event, const char *kind)
{
    lii_json_value id = lii_json_field(event, "Id");
    lii_json_value parent = lii_json_field(event, "ParentId");
    operation *o = lii_table_get(&l->by_id, id.ptr, id.len);
    operation *above;

    if (o || id.type != LII_JSON_STRING)
        return o;
    o = &l->operations[l->n];
    above = parent.ptr ? lii_table_get(&l->by_id, parent.ptr, parent.len) : NULL;
    o->id = id;
    o->name = lii_json_field(event, "Name");
    if (o->name.type != LII_JSON_STRING)
        o->name = lii_json_field(event, "SubType"); /* "Parallel": better than an id */
    o->kind = kind;
    o->start = number(lii_json_field(event, "EventTimestamp"));
    o->depth = above ? above->depth + 1 : 0;
    if (o->depth > l->deepest)
        l->deepest = o->depth;
    if (lii_table_put(&l->by_id, id.ptr, id.len, o, NULL) != LI_OK)
        return NULL;
    if (!above)
        above = &l->top;
    if (above->last_inside)
        above->last_inside->next = o;
    else
        above->inside = o;
    above->last_inside = o;
    l->n++;
    return o;
}

static void take(line *l, lii_json_value event)
{
    char type[64], name[80];
    lii_json_value details, retry;
    operation *o = NULL;
    size_t len = lii_json_text(lii_json_field(event, "EventType"), type, sizeof type - 1);
    size_t i;
    double at = number(lii_json_field(event, "EventTimestamp"));
    double seconds;

    type[len < sizeof type ? len : 0] = '\0';
    snprintf(name, sizeof name, "%sDetails", type);
    details = lii_json_field(event, name);
    if (at > l->last)
        l->last = at;
    if (l->start == 0)
        l->start = at;
    if (strncmp(type, "Execution", 9) == 0) {
        l->error = lii_json_field(lii_json_field(details, "Error"), "Payload");
        l->paused = strcmp(type, "ExecutionPaused") == 0 ? at : 0;
        l->is_over = strcmp(type, "ExecutionStarted") != 0 && strcmp(type, "ExecutionResumed") != 0 && l->paused == 0;
    }
    l->turn_error =
        lii_json_field(lii_json_field(details, "Error"), "Payload"); /* it is forgotten with the next event */
    if (strcmp(type, "InvocationCompleted") != 0)
        l->turn_error.type = LII_JSON_NONE;
    for (i = 0; i < sizeof kinds / sizeof kinds[0]; i++)
        if (strncmp(type, kinds[i].kind, strlen(kinds[i].kind)) == 0)
            o = find(l, event, kinds[i].shown);
    if (!o)
        return;
    if (strstr(type, "Succeeded"))
        o->state = "done";
    else if (strstr(type, "Failed"))
        o->state = "failed";
    else if (strstr(type, "TimedOut"))
        o->state = "timed out";
    else if (strstr(type, "Stopped"))
        o->state = "stopped";
    else if (strstr(type, "Cancelled"))
        o->state = "cancelled";
    else
        o->state = "";
    retry = lii_json_field(details, "RetryDetails");
    seconds = number(lii_json_field(retry, "NextAttemptDelaySeconds")) +
              number(lii_json_field(details, o->kind[0] == 'w' ? "Duration" : "Timeout"));
    o->attempts = (int)number(lii_json_field(retry, "CurrentAttempt"));
    o->end = at;
    if (o->state[0] == '\0' || number(lii_json_field(retry, "NextAttemptDelaySeconds")) > 0)
        o->end = 0; /* it goes on */
    o->due = o->end == 0 && seconds > 0 ? at + seconds : 0;
    o->error = lii_json_field(lii_json_field(details, "Error"), "Payload");
    if (lii_json_field(details, "CallbackId").ptr)
        o->callback = lii_json_field(details, "CallbackId");
}

static void print_span(double seconds)
{
    static const struct {
        double unit;
        const char *name;
    } units[] = { { 86400, "d" }, { 3600, "h" }, { 60, "min" }, { 1, "s" } };
    size_t i = 0;

    while (i < 3 && seconds < units[i].unit)
        i++;
    if (seconds < 1)
        printf("%.0f ms", seconds * 1000);
    else
        printf("%.*f %s",
               seconds / units[i].unit < 10 && seconds != (double)(long)(seconds / units[i].unit) * units[i].unit,
               seconds / units[i].unit, units[i].name);
}

static int column(const line *l, double at)
{
    double whole = l->end - l->start;
    int c = whole > 0 ? (int)((at - l->start) / whole * BAR) : 0;

    if (c < 0)
        return 0;
    if (c >= BAR)
        return BAR - 1;
    return c;
}

/* # ran, - slept, . will sleep, x ended badly */
static void print_bar(const line *l, const operation *o)
{
    double known = o->end > 0 ? o->end : l->last;
    double end = o->due > known && !l->is_over ? o->due : known;
    int first = column(l, o->start);
    int last = column(l, known);
    int until = column(l, end);
    int i;
    char sign = o->kind[0] == 'w' || strcmp(o->kind, "callback") == 0 ? '-' : '#';
    char bar[BAR + 1];

    memset(bar, ' ', BAR);
    bar[BAR] = '\0';
    for (i = first; i <= until; i++)
        bar[i] = i <= last ? sign : '.';
    if (o->end > 0 && strcmp(o->state, "done") != 0)
        bar[last] = 'x';
    fputs(bar, stdout);
}

/* com.example.CardDeclined is CardDeclined where there is no room for more. */
static void print_type(lii_json_value type, int room)
{
    const char *dot;

    while (type.type == LII_JSON_STRING && type.len > (uint32_t)room + 2 &&
           (dot = memchr(type.ptr + 1, '.', type.len - 3)) != NULL) {
        type.len -= (uint32_t)(dot - type.ptr); /* it stands for the opening quote */
        type.ptr = dot;
    }
    cli_print_text(type, room);
}

static void print_state(const line *l, const operation *o)
{
    if (o->end == 0 && l->is_over) {
        printf("left open");
    } else if (o->end == 0 && o->due > 0) {
        printf("till ");
        cli_print_time(o->due);
    } else if (o->end == 0 && strcmp(o->kind, "step") == 0) {
        printf("running");
    } else if (o->end == 0) {
        printf(strcmp(o->kind, "child") == 0 ? "open" : "waiting");
    } else if (strcmp(o->state, "done") == 0) {
        print_span(o->end - o->start);
        if (o->attempts > 1)
            printf(", attempt %d", o->attempts);
    } else {
        printf("%s ", o->state);
        print_type(lii_json_field(o->error, "ErrorType"), 24 - (int)strlen(o->state) - 1);
    }
}

static void print_error(lii_json_value error, int most)
{
    enum { UUID = 36, LONG = 60 };
    static const char id[] = "\"RequestId: ";
    lii_json_value message = lii_json_field(error, "ErrorMessage");
    lii_json_value type = lii_json_field(error, "ErrorType");
    const uint32_t n = sizeof id - 1 + UUID;

    if (message.len > n + 1 && memcmp(message.ptr, id, sizeof id - 1) == 0 && message.ptr[n] == ' ') {
        message.ptr += n; /* it is known, and would fill the line; the blank stands for the opening quote */
        message.len -= n;
    }
    cli_print_text(type, 78);
    printf(type.len > LONG ? ":\n" : ": ");
    cli_print_lines(message, type.len > LONG ? 0 : (int)type.len, most);
}

/* Why operations have failed, the last ones; what has failed with them, as a child with its step or all of it, has the
 * same words. */
static int print_errors(const line *l)
{
    enum { MOST = 5 };
    lii_json_value last = lii_json_field(l->error, "ErrorMessage");
    const operation *said[MOST] = { NULL };
    size_t i;
    size_t n = 0;
    size_t all;

    for (i = l->n; i-- > 0 && n < MOST;) {
        lii_json_value message = lii_json_field(l->operations[i].error, "ErrorMessage");

        if (message.type != LII_JSON_STRING ||
            (message.len == last.len && memcmp(message.ptr, last.ptr, last.len) == 0))
            continue;
        said[n++] = &l->operations[i];
        last = message;
    }
    for (all = n; n-- > 0;) {
        cli_print_text(said[n]->name.type == LII_JSON_STRING ? said[n]->name : said[n]->id, 40);
        puts(said[n]->end == 0 && !l->is_over ? " failed and will be retried:" : " failed:");
        print_error(said[n]->error, 3);
    }
    return all > 0;
}

static void print_callbacks(const line *l)
{
    size_t i;

    for (i = 0; i < l->n; i++)
        if (l->operations[i].end == 0 && l->operations[i].callback.ptr) {
            printf("callback ");
            cli_print_text(l->operations[i].callback, 1024);
            putchar(' ');
            cli_print_text(l->operations[i].name, 40);
            putchar('\n');
        }
}

/* A line for each, and below it what is in it. */
static void print_operations(const line *l, const operation *o)
{
    int step = l->deepest > 5 ? 1 : 2;

    for (; o; o = o->next) {
        int indent = o->depth * step < 10 ? o->depth * step : 10;

        printf("%*s", indent, "");
        cli_print_text(o->name.type == LII_JSON_STRING ? o->name : o->id, -(NAME - indent));
        printf(" %-*s ", KIND, o->kind);
        print_bar(l, o);
        putchar(' ');
        print_state(l, o);
        putchar('\n');
        print_operations(l, o->inside);
    }
}

static void print(const line *l)
{
    int has_failures;

    printf("started ");
    cli_print_time(l->start);
    printf(" UTC, last event after ");
    print_span(l->last - l->start);
    putchar('\n');
    print_operations(l, l->top.inside);
    if (l->paused > 0) {
        printf("paused since ");
        cli_print_time(l->paused);
        putchar('\n');
    }
    has_failures = print_errors(l);
    if (l->error.type == LII_JSON_OBJECT) {
        if (has_failures)
            puts("the execution ended with:");
        print_error(l->error, 12);
    } else if (l->turn_error.type == LII_JSON_OBJECT) {
        puts("the last invocation failed and will be retried:");
        print_error(l->turn_error, 12);
    }
    if (!l->is_over)
        print_callbacks(l);
}

int cli_time_line(const char *history, size_t len)
{
    lii_json_value events, key, event;
    size_t at = 0;
    size_t n = 0;
    size_t i;
    line l;

    memset(&l, 0, sizeof l);
    if (lii_json_check(history, len, LII_JSON_DEPTH, NULL) != 0)
        return cli_fail("durable", "the history is not JSON");
    events = lii_json_field(lii_json_root(history, len), "Events");
    while (lii_json_next(events, &at, &key, &event))
        n++;
    l.operations = calloc(n + 1, sizeof *l.operations);
    if (!l.operations)
        return cli_fail("durable", "out of memory");
    lii_table_init(&l.by_id, &lii_malloc_allocator);
    for (at = 0; lii_json_next(events, &at, &key, &event);)
        take(&l, event);
    for (l.end = l.last, i = 0; i < l.n; i++)
        if (l.operations[i].due > l.end && !l.is_over)
            l.end = l.operations[i].due;
    print(&l);
    lii_table_fini(&l.by_id);
    free(l.operations);
    return CLI_OK;
}
