/* mask.c - hides the values of NoEcho parameters in what a project prints: its diagnostics, the summary and a dry run.
 * read.c collects them from the templates. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/private.h"
#include "json/scan.h"
#include "json/write.h"
#include "template/project/project.h"
#include "template/reader.h"

#define MASK "****"

enum {
    SHORT_MAX = 3,     /* such a secret is also a part of ordinary words, so it counts only alone or in quotes */
    SHORTENED_MIN = 64 /* a diagnostic may quote only the start of a value */
};

void lii_mask_add_secrets(li_project *p, const li_template *t)
{
    const char *json = lii_template_get_secrets(t);
    cJSON *secrets;
    const cJSON *each;

    if (!json)
        return;
    secrets = cJSON_Parse(json);
    if (!p->secrets)
        p->secrets = lii_json_map_new(NULL);
    if (!secrets || !p->secrets)
        p->is_out_of_memory = 1;
    for (each = secrets && p->secrets ? secrets->child : NULL; each; each = each->next)
        if (!lii_json_map_add(p->secrets, each->string))
            p->is_out_of_memory = 1;
    cJSON_Delete(secrets);
}

/* Returns how many bytes of the secret stand at `at`, or 0 if it is not there. */
static size_t measure_secret(const char *secret, const char *text, const char *at)
{
    size_t n = 0;

    while (secret[n] && secret[n] == at[n])
        n++;
    if (secret[n])
        return n >= SHORTENED_MIN ? n : 0;
    if (n > SHORT_MAX)
        return n;
    if (at == text)
        return at[n] == '\0' ? n : 0;
    return at[-1] == '"' && at[n] == '"' ? n : 0;
}

static void add_masked(const li_project *p, const char *text, lii_buf *out)
{
    const cJSON *first = p->secrets ? p->secrets->object->child : NULL;
    const char *at = text;

    while (*at) {
        size_t longest = 0;

        for (const cJSON *each = first; each; each = each->next) {
            size_t n = measure_secret(each->string, text, at);

            longest = n > longest ? n : longest;
        }
        if (longest > 0)
            lii_buf_add_z(out, MASK);
        else
            lii_buf_add_byte(out, *at);
        at += longest > 0 ? longest : 1;
    }
}

static void add_masked_string(const li_project *p, lii_json_value string, lii_buf *out)
{
    char *text = malloc((size_t)string.len + 1);
    lii_buf masked;

    if (!text) {
        out->status = LI_E_NOMEM;
        return;
    }
    lii_json_copy(string, text, (size_t)string.len + 1);
    lii_buf_init(&masked, &lii_malloc_allocator);
    add_masked(p, text, &masked);
    lii_buf_add_byte(out, '"');
    lii_json_escape(out, masked.data, masked.len);
    lii_buf_add_byte(out, '"');
    if (masked.status != LI_OK)
        out->status = masked.status;
    lii_buf_fini(&masked);
    free(text);
}

/* Keys and numbers stay, because a secret that is a number is a setting such as a timeout. */
static void add_masked_json(const li_project *p, lii_json_value value, lii_buf *out)
{
    int is_object = value.type == LII_JSON_OBJECT;
    lii_json_value key, child;
    size_t at = 0;

    if (value.type == LII_JSON_STRING) {
        add_masked_string(p, value, out);
        return;
    }
    if (!is_object && value.type != LII_JSON_ARRAY) {
        lii_buf_add(out, value.ptr, value.len);
        return;
    }
    lii_buf_add_byte(out, is_object ? '{' : '[');
    for (int n = 0; lii_json_next(value, &at, &key, &child); n++) {
        lii_buf_add(out, ",", n > 0);
        if (is_object)
            lii_buf_addf(out, "%.*s:", (int)key.len, key.ptr);
        add_masked_json(p, child, out);
    }
    lii_buf_add_byte(out, is_object ? '}' : ']');
}

char *li_private_project_mask(const li_project *p, const char *text, int is_json)
{
    char *copy = NULL;
    lii_buf out;

    if (!p->secrets)
        return strdup(text);
    lii_buf_init(&out, &lii_malloc_allocator);
    if (is_json)
        add_masked_json(p, lii_json_root(text, strlen(text)), &out);
    else
        add_masked(p, text, &out);
    if (lii_buf_add_byte(&out, '\0') == LI_OK)
        copy = strdup(out.data);
    lii_buf_fini(&out);
    return copy;
}

void lii_mask_diagnostic(const li_project *p, lii_diagnostic *d, char out[LII_DIAGNOSTIC_SIZE])
{
    char *masked;

    if (!p->secrets)
        return;
    masked = li_private_project_mask(p, d->effect, 0);
    snprintf(out, LII_DIAGNOSTIC_SIZE, "%s", masked ? masked : "out of memory");
    d->effect = out;
    free(masked);
}
