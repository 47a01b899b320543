/* claim.c - reads and writes claims, and the copies of this process's calls (claim.h). */
#include "wiring/claim.h"

static const char claim_table[] = "declared";

static li_slice claim_key(const lii_option *option, char key[CLAIM_KEY_SIZE])
{
    snprintf(key, CLAIM_KEY_SIZE, "%s %s %s", option->function, lii_option_names[option->which],
             option->variable ? option->variable : "");
    return lii_slice(key, LI_Z);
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

uint64_t lii_option_name(const lii_option *option)
{
    char key[CLAIM_KEY_SIZE];

    return lii_program_name("option %s", claim_key(option, key).ptr);
}

/* A damaged row counts as none. */
static li_status parse_claim(li_engine *engine, const lii_option *option, li_slice stored, option_claim *claim)
{
    lii_json_value row = lii_row_object(stored);

    claim->value = (int64_t)lii_row_u64(row, "value");
    claim->earlier = (int64_t)lii_row_u64(row, "earlier");
    claim->previous = (int64_t)lii_row_u64(row, "previous");
    claim->is_owned = lii_json_get(row, "owned", LI_Z).type == LII_JSON_TRUE;
    return lii_option_read(engine, option, &claim->current);
}

li_status lii_claim_read(li_engine *engine, const lii_option *option, option_claim *claim, li_error *err)
{
    char key[CLAIM_KEY_SIZE];
    li_status status;
    lii_rows rows;

    lii_rows_init(&rows, engine);
    status = lii_rows_get(&rows, claim_table, claim_key(option, key), err);
    if (status == LI_OK && parse_claim(engine, option, rows.n > 0 ? rows.all->value : LII_S("{}"), claim) != LI_OK)
        status = lii_no_memory(err, "a setting");
    lii_rows_fini(&rows);
    return status;
}

li_status lii_claim_write(li_engine *engine, const lii_option *option, option_claim *claim, int64_t value,
                          li_error *err)
{
    int64_t earlier = value != 0 && value != claim->current && claim_holds(claim) ? claim->current : 0;
    char key[CLAIM_KEY_SIZE];
    char row[120];

    if (claim->is_owned && claim->value == value && claim->earlier == earlier)
        return LI_OK;
    if (claim->value != 0 && claim->value != value)
        claim->previous = claim->value;
    *claim = (option_claim){ value, earlier, claim->previous, 1, claim->current };
    snprintf(row, sizeof row, "{\"value\":%lld,\"earlier\":%lld,\"previous\":%lld,\"owned\":true}", (long long)value,
             (long long)earlier, (long long)claim->previous);
    return lii_store_put(engine, LII_S(claim_table), claim_key(option, key), lii_slice(row, LI_Z), err);
}

li_status lii_claim_remove(li_engine *engine, const lii_option *option, li_error *err)
{
    char key[CLAIM_KEY_SIZE];

    return lii_store_put(engine, LII_S(claim_table), claim_key(option, key), lii_piece(NULL, 0), err);
}

li_status lii_claims_each(li_engine *engine, li_status (*visit)(void *user, const lii_option *, option_claim *),
                          void *user, li_error *err)
{
    li_status status;
    lii_rows rows;

    lii_rows_init(&rows, engine);
    status = lii_rows_read(&rows, claim_table, err);
    for (size_t i = 0; status == LI_OK && i < rows.n; i++) {
        char key[CLAIM_KEY_SIZE];
        option_claim claim;
        lii_option option;

        snprintf(key, sizeof key, "%s", rows.all[i].key.ptr);
        if (!parse_claim_key(key, &option))
            continue;
        status = parse_claim(engine, &option, rows.all[i].value, &claim);
        if (status == LI_OK)
            status = visit(user, &option, &claim);
    }
    lii_rows_fini(&rows);
    return status;
}

/* The declaration's value is the option, followed by its text. */
li_status lii_option_note_call(li_engine *engine, const lii_option *option, int is_kept, li_error *err)
{
    char key[CLAIM_KEY_SIZE];
    lii_declaration d = { LII_WIRING_OPTION,
                          lii_option_name(option),
                          lii_option_name(option),
                          (uint32_t)lii_option_checksum(option),
                          is_kept,
                          claim_key(option, key),
                          { NULL, 0 } };
    li_status status;
    lii_buf copy;

    lii_buf_init(&copy, lii_engine_allocator(engine));
    lii_buf_add(&copy, option, sizeof *option);
    lii_buf_add(&copy, option->text.ptr, option->text.len);
    d.value = lii_piece(copy.data, copy.len);
    status = copy.status == LI_OK ? lii_program_declare(engine, &d, 0, err) : lii_no_memory(err, "a setting");
    lii_buf_fini(&copy);
    return status;
}

lii_option lii_declared_option(const lii_declaration *d, char key[CLAIM_KEY_SIZE])
{
    lii_option named = { .function = NULL };
    lii_option option;

    snprintf(key, CLAIM_KEY_SIZE, "%s", d->key.ptr);
    memcpy(&option, d->value.ptr, sizeof option);
    parse_claim_key(key, &named);
    option.function = named.function;
    option.variable = named.variable;
    if (option.text.ptr)
        option.text.ptr = d->value.ptr + sizeof option;
    return option;
}
