/* match.c - lambdainvoke match: patterns against events, a line each. */
#include <stdlib.h>
#include <string.h>

#include <lambdainvoke/lambdainvoke.h>
#include <lambdainvoke/pattern.h>

#include "cli/cli.h"
#include "json/scan.h"

typedef struct options {
    li_pattern_options pattern;
    int explains;
    int n_bad_lines;
} options;

/* Raw JSON text: borrowed from the line, or made from a string that held it. */
typedef struct text {
    const char *ptr;
    size_t len;
    char *owned;
} text;

static const char *const dialects[] = { "eventbridge", "mapping", "pipes", "sns-attributes", "sns-body" };

static int take_text(lii_json_value value, text *out)
{
    out->ptr = value.ptr;
    out->len = value.len;
    out->owned = NULL;
    if (value.type != LII_JSON_STRING)
        return value.type == LII_JSON_NONE ? -1 : 0;
    out->owned = malloc(value.len);
    if (out->owned == NULL)
        return -1;
    out->len = lii_json_unescape(value.ptr + 1, value.len - 2, out->owned);
    out->ptr = out->owned;
    return 0;
}

static void print_slice(li_slice s)
{
    fwrite(s.ptr, 1, s.len, stdout);
}

static int32_t print_finding(void *user, const li_pattern_finding *f)
{
    static const char *const verdicts[] = { "", "holds", "absent", "differs", "in another element" };
    const char *quote = f->is_string ? "\"" : "";

    (void)user;
    printf("  %u ", f->alternative);
    print_slice(f->path);
    printf(": %s", verdicts[f->verdict]);
    if (f->value.ptr) {
        printf(": %s", quote);
        print_slice(f->value);
        printf("%s", quote);
    }
    printf(", wanted ");
    print_slice(f->wanted);
    putchar('\n');
    return 0;
}

static const char *error_of(li_status status)
{
    switch (status) {
    case LI_E_JSON:
        return "event-json";
    case LI_E_DEPTH:
        return "event-too-deep";
    case LI_E_TOO_LARGE:
        return "event-too-large";
    default:
        return "no-memory";
    }
}

/* {"name": {"Type": …, "Value": …}, …}, as Lambda gets attributes from SNS. */
static li_status match_attributes(const li_pattern *pattern, text event, int32_t *is_match)
{
    lii_json_value object, key, value;
    li_pattern_attribute *attributes;
    char *texts, *at_text;
    size_t at = 0, n = 0;
    li_status status;

    if (lii_json_check(event.ptr, event.len, LII_JSON_DEPTH, NULL) != 0)
        return LI_E_JSON;
    object = lii_json_root(event.ptr, event.len);
    attributes = calloc(event.len + 1, sizeof *attributes);
    texts = malloc(event.len + 1);
    at_text = texts;
    while (attributes && texts && lii_json_next(object, &at, &key, &value)) {
        lii_json_value members[3] = { key, lii_json_get(value, "Type", LI_Z), lii_json_get(value, "Value", LI_Z) };
        li_slice *slices[3] = { &attributes[n].name, &attributes[n].type, &attributes[n].value };
        int i;

        for (i = 0; i < 3; i++) {
            slices[i]->ptr = at_text;
            slices[i]->len = members[i].type == LII_JSON_STRING
                                 ? lii_json_unescape(members[i].ptr + 1, members[i].len - 2, at_text) : 0;
            at_text += slices[i]->len;
        }
        n++;
    }
    status = attributes && texts ? li_pattern_match_attributes(pattern, attributes, n, is_match, NULL) : LI_E_NOMEM;
    free(attributes);
    free(texts);
    return status;
}

static void match(const options *o, const li_pattern *pattern, text event)
{
    int32_t is_match = 0;
    li_status status = o->pattern.dialect == LI_DIALECT_SNS_ATTRIBUTES
                           ? match_attributes(pattern, event, &is_match)
                           : li_pattern_match(pattern, event.ptr, event.len, &is_match, NULL);

    if (status != LI_OK)
        printf("error %s\n", error_of(status));
    else
        puts(is_match ? "true" : "false");
    if (status == LI_OK && o->explains && o->pattern.dialect != LI_DIALECT_SNS_ATTRIBUTES)
        li_pattern_explain(pattern, event.ptr, event.len, &is_match, NULL, print_finding, NULL);
}

static void compile_and_match(const options *o, text pattern, text event)
{
    li_pattern_error error = LI_PATTERN_ERROR_INIT;
    li_pattern *compiled = NULL;
    li_status status = li_pattern_new(NULL, pattern.ptr, pattern.len, &o->pattern, &compiled, &error);

    if (status == LI_OK)
        match(o, compiled, event);
    else
        printf("error %s\n", status == LI_E_VALIDATION ? li_pattern_error_name(error.kind) : "no-memory");
    if (status == LI_E_VALIDATION && o->explains)
        printf("  %s\n", error.text);
    li_pattern_free(compiled);
}

/* Its root; type NONE: the line is wrong, and that is said. */
static lii_json_value read_line(const char *line, size_t len, size_t number)
{
    lii_json_value root = { NULL, 0, LII_JSON_NONE };
    lii_json_error error;

    if (lii_json_check(line, len, LII_JSON_DEPTH, &error) != 0) {
        if (error.offset == len)
            cli_fail("match", "line %zu has incomplete JSON; put each object on a single line", number);
        else
            cli_fail("match", "line %zu is not JSON at byte %zu: %s", number, error.offset, error.reason);
        return root;
    }
    root = lii_json_root(line, len);
    if (lii_json_get(root, "pattern", LI_Z).type != LII_JSON_NONE && lii_json_get(root, "event", LI_Z).type != LII_JSON_NONE)
        return root;
    cli_fail("match", "line %zu must be a JSON object with the members \"pattern\" and \"event\"", number);
    root.type = LII_JSON_NONE;
    return root;
}

static int match_line(void *user, const char *line, size_t len, size_t number)
{
    options *o = user;
    lii_json_value root = read_line(line, len, number);
    text pattern = { NULL, 0, NULL }, event = { NULL, 0, NULL };
    int status = CLI_OK;

    if (root.type == LII_JSON_NONE) {
        puts("error line");
        o->n_bad_lines++;
    } else if (take_text(lii_json_get(root, "pattern", LI_Z), &pattern) == 0 &&
               take_text(lii_json_get(root, "event", LI_Z), &event) == 0) {
        compile_and_match(o, pattern, event);
    } else {
        status = cli_fail("match", "out of memory");
    }
    free(pattern.owned);
    free(event.owned);
    return status;
}

static int read_dialect(options *o, const char *name)
{
    int32_t i;

    for (i = 0; i < (int32_t)(sizeof dialects / sizeof dialects[0]); i++)
        if (name && strcmp(name, dialects[i]) == 0) {
            o->pattern.dialect = i;
            return 0;
        }
    return -1;
}

static int run(int argc, char **argv)
{
    options o = { LI_PATTERN_OPTIONS_INIT, 0, 0 };
    int i, n_files = 0, is_over = 0, status;

    for (i = 1; i < argc; i++) {             /* options may follow the files, which gather at the beginning of argv */
        if (is_over || strncmp(argv[i], "--", 2) != 0)
            argv[n_files++] = argv[i];
        else if (strcmp(argv[i], "--") == 0)
            is_over = 1;
        else if (strcmp(argv[i], "--explain") == 0)
            o.explains = 1;
        else if (strcmp(argv[i], "--strict") == 0)
            o.pattern.flags |= LI_PATTERN_STRICT_PATHS;
        else if (strcmp(argv[i], "--dialect") == 0 && i + 1 < argc && read_dialect(&o, argv[i + 1]) == 0)
            i++;
        else if (strcmp(argv[i], "--dialect") == 0)
            return cli_usage("match", "--dialect must be eventbridge, mapping, pipes, sns-attributes or sns-body", argv[i + 1]);
        else
            return cli_usage("match", "unrecognized option", argv[i]);
    }
    status = cli_each_line("match", argv, n_files, match_line, &o);
    if (status == CLI_OK)
        status = cli_flush("match");
    return status == CLI_OK && o.n_bad_lines > 0 ? CLI_FAILED : status;
}

const cli_command cli_match = {
    "match", "[FILE ...] [option ...]",
    "test event patterns and filters against events",
    "Reads lines of the form {\"pattern\": ..., \"event\": ...} from the files or standard input, and prints true,\n"
    "false or \"error KIND\" for each line. The pattern and the event may also be strings that contain JSON.\n"
    "\n"
    "  --dialect NAME   pattern syntax: eventbridge (default), mapping (event source mapping filters), pipes,\n"
    "                   sns-body, or sns-attributes (whose events are {\"NAME\": {\"Type\": ..., \"Value\": ...}})\n"
    "  --explain        also print the result of each condition, or why the pattern is invalid\n"
    "  --strict         reject a pattern that contains the same field twice\n"
    "\n"
    "Example:\n"
    "  echo '{\"pattern\":{\"source\":[\"a\"]},\"event\":{\"source\":\"b\"}}' | lambdainvoke match --explain\n"
    "\n"
    "Exit status: 0 whether or not the events match, 1 for an unreadable file or line, 2 for a usage error.\n",
    run
};
