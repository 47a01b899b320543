/* origin.c - stores which settings of functions come from short calls, and resets those that are no longer declared.
 *
 * Each such setting has a claim: a row of the table "declared", with the key "FUNCTION OPTION VARIABLE" and a checksum
 * of the declared value. A setting with another value has been changed by an operator, and is not pruned. Claims are
 * apart from the functions' rows, because a change through the Lambda API rewrites those.
 *
 * A claim is written before its setting, and covers both the old and the new value until that is stored too. A kill
 * between the writes therefore leaves no setting without its origin.
 *
 * A call at run time is no declaration, so its setting has no claim. */
#include <stdlib.h>

#include "json/scan.h"
#include "wiring/wiring.h"

static const char claim_table[] = "declared";

typedef struct option_claim {
    lii_buf key;     /* with its NUL */
    int64_t value;   /* the checksum in the row; 0: there is no row */
    int64_t earlier; /* the other checksum that the row covers, or 0 */
    int64_t current; /* the checksum of the value that is in effect, or 0 */
} option_claim;

static li_status write_reservation(li_engine *engine, const lii_option *option, li_error *err);

/* ---- claims */

static void parse_claim(void *user, const char *json, size_t len)
{
    option_claim *claim = user;

    if (lii_json_check(json, len, LII_JSON_DEPTH, NULL) != 0)
        return;
    lii_json_i64(lii_json_get(lii_json_root(json, len), "value", LI_Z), &claim->value);
    lii_json_i64(lii_json_get(lii_json_root(json, len), "earlier", LI_Z), &claim->earlier);
}

/* A damaged row counts as none. The caller frees the key, also after an error. */
static li_status read_claim(li_engine *engine, const lii_option *option, option_claim *claim, li_error *err)
{
    li_status status;

    memset(claim, 0, sizeof *claim);
    lii_buf_init(&claim->key, lii_engine_allocator(engine));
    lii_buf_addf(&claim->key, "%s %s %s", option->function, lii_option_names[option->which],
                 option->variable ? option->variable : "");
    if (lii_buf_add_byte(&claim->key, '\0') != LI_OK || lii_option_read(engine, option, &claim->current) != LI_OK)
        return lii_no_memory(err, "a setting");
    status = lii_store_get(engine, LII_S(claim_table), lii_slice(claim->key.data, LI_Z), parse_claim, claim);
    if (status == LI_OK || status == LI_E_NOT_FOUND || status == LI_E_CORRUPT)
        return LI_OK;
    return lii_error(err, status, LI_DETAIL_NONE, option->function, "cannot read the stored settings of %s: %s",
                     option->function, li_strerror(status));
}

/* A value of 0 removes the row. */
static li_status write_claim(li_engine *engine, const option_claim *claim, int64_t value, int64_t earlier,
                             li_error *err)
{
    li_store_change change = { .table = LII_S(claim_table), .is_removal = value == 0 };
    char row[80];

    snprintf(row, sizeof row, "{\"value\":%lld,\"earlier\":%lld}", (long long)value, (long long)earlier);
    change.key = lii_slice(claim->key.data, LI_Z);
    change.value = lii_slice(row, LI_Z);
    return lii_store_write(engine, &change, 1, err);
}

static int claim_holds(const option_claim *claim)
{
    return claim->current != 0 && (claim->current == claim->value || claim->current == claim->earlier);
}

static int claim_is_for(const option_claim *claim, int64_t value)
{
    return claim->value == value && claim->earlier == 0;
}

/* ---- declaring */

static li_status begin_claim(li_engine *engine, const lii_option *option, option_claim *claim, li_error *err)
{
    int64_t value = lii_option_checksum(option);
    li_status status = read_claim(engine, option, claim, err);

    if (status == LI_OK && lii_names_count(engine, LII_COUNT_DECLARATIONS, claim->key.data, 1) == 0)
        status = lii_no_memory(err, "a setting");
    if (status == LI_OK && !claim_is_for(claim, value)) {
        status = write_claim(engine, claim, value, claim_holds(claim) ? claim->current : 0, err);
        if (status != LI_OK)
            lii_names_count(engine, LII_COUNT_DECLARATIONS, claim->key.data, -1);
    }
    if (status != LI_OK)
        lii_buf_fini(&claim->key);
    return status;
}

/* If a write fails here, the row goes on covering both values, as after a kill. */
static void end_claim(li_engine *engine, const lii_option *option, option_claim *claim, li_status result)
{
    int64_t value = lii_option_checksum(option);
    int was_written = !claim_is_for(claim, value);

    if (result == LI_OK)
        lii_baseline_unset(engine, option->function, option->which);
    else
        lii_names_count(engine, LII_COUNT_DECLARATIONS, claim->key.data, -1);
    if (was_written && result == LI_OK && claim_holds(claim))
        write_claim(engine, claim, value, 0, NULL);
    if (was_written && result != LI_OK && result != LI_E_UNKNOWN)
        write_claim(engine, claim, claim->value, claim->earlier, NULL);
    lii_buf_fini(&claim->key);
}

static li_status write_declared(li_engine *engine, const lii_option *option, const li_event_config *config,
                                li_error *err)
{
    if (config)
        return lii_event_config_merge(engine, option->function, config, err);
    if (option->which == LI_OPTION_CONCURRENCY && lii_store_is_given(engine))
        return write_reservation(engine, option, err);
    return lii_option_write(engine, option, err);
}

/* Writing an unchanged setting would restart the execution environments of other processes. A target is written in any
 * case, because that checks whether it still exists. */
static int is_unchanged_setting(const lii_option *option, int64_t current)
{
    int is_target = option->text.ptr && option->which != LII_OPTION_VARIABLE;

    return !is_target && current == lii_option_checksum(option);
}

static int needs_no_write(const lii_option *option, const option_claim *claim)
{
    return is_unchanged_setting(option, claim->current) && claim_is_for(claim, claim->current);
}

static li_status set_with_claims(li_engine *engine, const lii_option *options, size_t n, const li_event_config *config,
                                 li_error *err)
{
    option_claim claims[LII_OPTION_COUNT] = { { .value = 0 } };
    li_status status = LI_OK;
    size_t n_begun = 0;

    for (; n_begun < n; n_begun++) {
        status = begin_claim(engine, &options[n_begun], &claims[n_begun], err);
        if (status != LI_OK)
            break;
    }
    if (status == LI_OK && (config || !needs_no_write(options, claims)))
        status = write_declared(engine, options, config, err);
    for (size_t i = 0; i < n_begun; i++)
        end_claim(engine, &options[i], &claims[i], status);
    return status;
}

/* ---- setting at run time */

/* Remembers the checksum that the next prune is to claim; 0: none. Returns 0 if memory runs out. */
static int note_late_value(li_engine *engine, const char *key, int64_t value)
{
    int64_t earlier = lii_names_count(engine, LII_COUNT_LATE_VALUES, key, 0);

    return lii_names_count(engine, LII_COUNT_LATE_VALUES, key, value - earlier) == value;
}

static li_status drop_claim(li_engine *engine, const lii_option *option, li_error *err)
{
    int64_t late_value = lii_engine_stage(engine) == LII_STAGE_RUNNING ? lii_option_checksum(option) : 0;
    option_claim claim;
    li_status status = read_claim(engine, option, &claim, err);

    if (status == LI_OK && lii_names_count(engine, LII_COUNT_DECLARATIONS, claim.key.data, 1) == 0)
        status = lii_no_memory(err, "a setting");
    if (status == LI_OK && !note_late_value(engine, claim.key.data, late_value))
        status = lii_no_memory(err, "a setting");
    if (status == LI_OK && claim.value != 0)
        status = write_claim(engine, &claim, 0, 0, err);
    lii_baseline_unset(engine, option->function, option->which);
    lii_buf_fini(&claim.key);
    return status;
}

/* The setting comes first, so that a refused value leaves the claim of the old one. */
static li_status set_without_claims(li_engine *engine, const lii_option *options, size_t n,
                                    const li_event_config *config, li_error *err)
{
    int64_t current = 0;
    li_status status = LI_OK;

    if (lii_option_read(engine, options, &current) != LI_OK)
        return lii_no_memory(err, "a setting");
    if (config || !is_unchanged_setting(options, current))
        status = write_declared(engine, options, config, err);
    for (size_t i = 0; i < n && status == LI_OK; i++)
        status = drop_claim(engine, &options[i], err);
    return status;
}

li_status lii_options_declare(li_engine *engine, const lii_option *options, size_t n, const li_event_config *config,
                              li_error *err)
{
    li_status status;

    if (!lii_store_is_given(engine))
        return write_declared(engine, options, config, err);
    status = lii_settings_hold(engine, err);
    if (status != LI_OK)
        return status;
    if (lii_engine_stage(engine) == LII_STAGE_DECLARING)
        status = set_with_claims(engine, options, n, config, err);
    else
        status = set_without_claims(engine, options, n, config, err);
    li_settings_unlock(engine);
    return status;
}

/* ---- pruning */

typedef enum claim_state { CLAIM_IN_USE, CLAIM_VOID, CLAIM_STALE } claim_state;

/* A function that this run has not registered keeps its settings for its waiting jobs. Only its reserved concurrency
 * goes, because that is taken from the other functions. */
static claim_state judge_claim(li_engine *engine, const lii_option *option, const option_claim *claim)
{
    lii_baseline baseline;

    if (lii_names_count(engine, LII_COUNT_DECLARATIONS, claim->key.data, 0) > 0)
        return CLAIM_IN_USE;
    lii_baseline_get(engine, option->function, &baseline, NULL);
    if (!claim_holds(claim) || (baseline.set & LII_OPTION_BIT(option->which)))
        return CLAIM_VOID;
    return baseline.timeout_ms > 0 || option->which == LI_OPTION_CONCURRENCY ? CLAIM_STALE : CLAIM_IN_USE;
}

int lii_option_is_stale(li_engine *engine, const lii_option *option)
{
    option_claim claim;
    int is_stale = read_claim(engine, option, &claim, NULL) == LI_OK &&
                   judge_claim(engine, option, &claim) == CLAIM_STALE;

    lii_buf_fini(&claim.key);
    return is_stale;
}

static li_status prune_option(li_engine *engine, const lii_option *option, li_error *err)
{
    option_claim claim;
    li_status status = read_claim(engine, option, &claim, err);
    claim_state state = status == LI_OK ? judge_claim(engine, option, &claim) : CLAIM_IN_USE;

    if (state == CLAIM_STALE)
        status = lii_option_reset(engine, option, err);
    if (status == LI_OK && state == CLAIM_STALE)
        lii_option_log_reset(engine, option);
    if (status == LI_OK && state != CLAIM_IN_USE)
        status = write_claim(engine, &claim, 0, 0, err);
    lii_buf_fini(&claim.key);
    return status;
}

/* Splits the key in place. Returns 0 if this release does not know its option. */
static int parse_claim_key(char *key, lii_option *option)
{
    char *name = strchr(key, ' ');
    char *variable = name ? strchr(name + 1, ' ') : NULL;

    if (!variable)
        return 0;
    *name++ = '\0';
    *variable++ = '\0';
    *option = (lii_option){ .function = key, .variable = variable };
    while (option->which < LII_OPTION_COUNT && strcmp(name, lii_option_names[option->which]) != 0)
        option->which++;
    return option->which < LII_OPTION_COUNT;
}

static int32_t collect_claim_key(void *keys, li_slice key, li_slice value)
{
    (void)value;
    lii_buf_add(keys, key.ptr, key.len);
    return lii_buf_add_byte(keys, '\0') != LI_OK;
}

/* keys has those of claims, each with its NUL. */
static li_status for_each_option(li_engine *engine, lii_buf *keys,
                                 li_status (*each)(li_engine *engine, const lii_option *option, li_error *err),
                                 li_error *err)
{
    li_status status = keys->status == LI_OK ? LI_OK : lii_no_memory(err, "the declared settings");

    for (size_t at = 0; status == LI_OK && at < keys->len;) {
        char *key = keys->data + at;
        lii_option option;

        at += strlen(key) + 1;
        if (parse_claim_key(key, &option))
            status = each(engine, &option, err);
    }
    return status;
}

li_status lii_options_prune(li_engine *engine, li_error *err)
{
    li_status status;
    lii_buf keys;

    lii_buf_init(&keys, lii_engine_allocator(engine));
    status = lii_store_each(engine, LII_S(claim_table), collect_claim_key, &keys);
    if (status == LI_OK)
        status = for_each_option(engine, &keys, prune_option, err);
    else
        lii_error(err, status, LI_DETAIL_NONE, NULL, "cannot list the declared settings: %s", li_strerror(status));
    lii_buf_fini(&keys);
    return status;
}

static void collect_late_key(void *keys, const char *key)
{
    lii_buf_add(keys, key, strlen(key) + 1);
}

/* An operator may have changed the setting since. */
static li_status claim_late_value(li_engine *engine, const lii_option *option, li_error *err)
{
    option_claim claim;
    li_status status = read_claim(engine, option, &claim, err);
    int64_t value = status == LI_OK ? lii_names_count(engine, LII_COUNT_LATE_VALUES, claim.key.data, 0) : 0;

    if (value != 0 && value == claim.current)
        status = write_claim(engine, &claim, value, 0, err);
    if (status == LI_OK)
        note_late_value(engine, claim.key.data, 0);
    lii_buf_fini(&claim.key);
    return status;
}

li_status lii_options_declare_late(li_engine *engine, li_error *err)
{
    li_status status;
    lii_buf keys;

    lii_buf_init(&keys, lii_engine_allocator(engine));
    lii_names_each(engine, LII_COUNT_LATE_VALUES, collect_late_key, &keys);
    status = for_each_option(engine, &keys, claim_late_value, err);
    lii_buf_fini(&keys);
    return status;
}

/* ---- reserved concurrency that is in the way */

typedef struct reservation {
    char function[LII_RESOURCE_NAME_SIZE];
    int64_t number;
    int is_lifted;
} reservation;

static void collect_reservation(void *all, const li_function_info *info)
{
    reservation one = { .number = info->reserved_concurrency };

    snprintf(one.function, sizeof one.function, "%s", info->name);
    if (one.number > 0)
        lii_buf_add(all, &one, sizeof one);
}

static lii_option option_of_reservation(const reservation *one)
{
    return (lii_option){ .function = one->function, .which = LI_OPTION_CONCURRENCY, .number = one->number };
}

/* The largest come first, so that small limits, which may protect something, stay. */
static int compare_reservations(const void *one, const void *other)
{
    const reservation *a = one;
    const reservation *b = other;

    if (a->number == b->number)
        return strcmp(a->function, b->function);
    return a->number > b->number ? -1 : 1;
}

/* Lifts stale reservations until the option fits, and puts them back if it never does. */
static li_status displace_reservations(li_engine *engine, const lii_option *option, reservation *all, size_t n,
                                       li_error *err)
{
    li_status status = LI_E_VALIDATION;

    qsort(all, n, sizeof *all, compare_reservations);
    for (size_t i = 0; i < n && status == LI_E_VALIDATION; i++) {
        lii_option old = option_of_reservation(&all[i]);

        if (!lii_option_is_stale(engine, &old))
            continue;
        status = lii_option_reset(engine, &old, err);
        all[i].is_lifted = status == LI_OK;
        if (status == LI_OK)
            status = lii_option_write(engine, option, err);
    }
    for (size_t i = 0; i < n; i++) {
        lii_option old = option_of_reservation(&all[i]);

        if (all[i].is_lifted && (status == LI_OK || lii_option_write(engine, &old, NULL) != LI_OK))
            lii_option_log_reset(engine, &old);
    }
    return status;
}

/* The reservations of an earlier version of the program must not prevent a start that works on a new file. */
static li_status write_reservation(li_engine *engine, const lii_option *option, li_error *err)
{
    li_error refusal = LI_ERROR_INIT;
    li_status status = lii_option_write(engine, option, &refusal);
    lii_buf all;

    lii_buf_init(&all, lii_engine_allocator(engine));
    if (status != LI_OK && refusal.detail == LI_DETAIL_RESERVED_MINIMUM)
        li_function_each(engine, NULL, 0, SIZE_MAX, collect_reservation, &all);
    if (all.status != LI_OK)
        status = lii_no_memory(&refusal, "a setting");
    else if (all.len > 0)
        status = displace_reservations(engine, option, (void *)all.data, all.len / sizeof(reservation), &refusal);
    lii_buf_fini(&all);
    if (status != LI_OK)
        lii_error_copy(err, &refusal);
    return status;
}
