/* vtl.c - the entry points of the VTL engine, and its errors and limits. */
#include "service/vtl/state.h"

#include <stdarg.h>
#include <stdio.h>

#include <lambdainvoke/services.h>

#include "base/error.h"

void lii_vtl_fail(lii_vtl *v, li_status status, const char *format, ...)
{
    uint32_t line = 1;
    uint32_t column = 1;
    char text[256];
    va_list arguments;
    size_t i;

    for (i = 0; i < v->offset; i++) {
        if (v->template.ptr[i] == '\n') {
            line++;
            column = 1;
        } else {
            column++;
        }
    }
    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    v->status = lii_error(v->err, status, LI_DETAIL_NONE, NULL, "%.200s (line %u, column %u of the mapping template)",
                          text, line, column);
    lii_fail_at(v->err, v->offset, line, column);
    longjmp(v->end, 1);
}

void lii_vtl_spend(lii_vtl *v, size_t steps)
{
    v->steps_left -= (int64_t)steps;
    if (v->steps_left < 0)
        lii_vtl_fail(v, LI_E_TOO_LARGE, "rendering takes more than %d steps", LII_VTL_STEPS);
}

void lii_vtl_check_depth(lii_vtl *v, unsigned depth)
{
    if (depth > LII_VTL_DEPTH)
        lii_vtl_fail(v, LI_E_TOO_LARGE, "a directive, expression or value is nested more than %d levels deep",
                     LII_VTL_DEPTH);
    lii_vtl_spend(v, LII_VTL_NODE_STEPS);
}

void *lii_vtl_alloc(lii_vtl *v, size_t size)
{
    void *block;

    if (size + 8 > ((size_t)LII_VTL_MEMORY_MB << 20) - v->memory)
        lii_vtl_fail(v, LI_E_TOO_LARGE, "rendering needs more than %d MB of memory", LII_VTL_MEMORY_MB);
    v->memory += size + 8;
    block = lii_chunks_get(&v->arena, size);
    if (!block)
        lii_vtl_fail(v, LI_E_NOMEM, "out of memory");
    return memset(block, 0, size);
}

void lii_vtl_write(lii_vtl *v, li_slice text)
{
    lii_vtl_spend(v, 1 + text.len / 8);
    if (lii_buf_add(&v->text, text.ptr, text.len) == LI_E_TOO_LARGE)
        lii_vtl_fail(v, LI_E_TOO_LARGE, "the output is larger than %d MB", LII_VTL_TEXT_MB);
    if (v->text.status != LI_OK)
        lii_vtl_fail(v, LI_E_NOMEM, "out of memory");
}

lii_vtl_value lii_vtl_take(lii_vtl *v, size_t mark)
{
    size_t len = v->text.len - mark;
    char *copy;

    lii_vtl_write(v, LII_S("")); /* reports an error of a direct write to v->text */
    v->text.len = mark;
    if (len == 0)
        return lii_vtl_string(LII_S(""));
    copy = lii_vtl_alloc(v, len);
    memcpy(copy, v->text.data + mark, len);
    return lii_vtl_string(lii_piece(copy, len));
}

static lii_vtl_value read_object(lii_vtl *v, li_slice json)
{
    if (json.len == 0)
        json = LII_S("{}");
    return lii_vtl_read_json(v, json, "a variable");
}

static lii_vtl_value define(lii_vtl *v, lii_vtl_value map, const char *name, lii_vtl_value x)
{
    lii_vtl_put(v, map, lii_vtl_string(lii_slice(name, LI_Z)), x);
    return x;
}

static void render(lii_vtl *v, const lii_vtl_node *tree, lii_buf *out, lii_buf *overrides)
{
    lii_vtl_value assigned, context;
    size_t len, i;

    v->offset = 0;
    if (v->input->body.len > (size_t)LII_VTL_TEXT_MB << 20)
        lii_vtl_fail(v, LI_E_TOO_LARGE, "the body is larger than %d MB", LII_VTL_TEXT_MB);
    assigned = read_object(
        v,
        LII_S(
            "{\"requestOverride\":{\"header\":{},\"path\":{},\"querystring\":{}},\"responseOverride\":{\"header\":{}}}"));
    v->params = read_object(v, v->input->params);
    v->variables = lii_vtl_new(v, LII_VTL_MAP);
    define(v, v->variables, "input", (lii_vtl_value){ .type = LII_VTL_INPUT });
    define(v, v->variables, "util", (lii_vtl_value){ .type = LII_VTL_UTIL });
    define(v, v->variables, "stageVariables", read_object(v, v->input->stage_variables));
    context = define(v, v->variables, "context", read_object(v, v->input->context));
    for (i = 0; i < assigned.items->n; i += 2)
        lii_vtl_put(v, context, assigned.items->at[i], assigned.items->at[i + 1]);
    lii_vtl_run(v, tree);
    len = v->text.len;
    if (overrides)
        lii_vtl_print_json(v, assigned, 0);
    if (lii_buf_add(out, v->text.data, len) != LI_OK)
        lii_vtl_fail(v, out->status, "the output of %zu bytes cannot be stored: %s", len, li_strerror(out->status));
    if (overrides && lii_buf_add(overrides, v->text.data + len, v->text.len - len) != LI_OK)
        lii_vtl_fail(v, overrides->status, "the overrides cannot be stored: %s", li_strerror(overrides->status));
}

/* v belongs to the caller, because the function that calls setjmp must not rely on its own variables after the jump. */
static li_status run(lii_vtl *v, const li_allocator *allocator, lii_buf *out, lii_buf *overrides)
{
    v->steps_left = LII_VTL_STEPS;
    lii_chunks_init(&v->arena, allocator, 8192);
    lii_buf_init(&v->text, allocator);
    v->text.limit = (size_t)LII_VTL_TEXT_MB << 20;
    if (setjmp(v->end) == 0) {
        const lii_vtl_node *tree = lii_vtl_parse(v);

        if (out)
            render(v, tree, out, overrides);
    }
    lii_regex_free(v->text.allocator, &v->regex, v->scratch);
    lii_buf_fini(&v->text);
    lii_chunks_fini(&v->arena);
    return v->status;
}

li_status lii_vtl_render(li_slice template, const lii_vtl_input *input, lii_buf *out, lii_buf *overrides, li_error *err)
{
    lii_vtl v = { .template = template, .input = input, .err = err };

    return run(&v, out->allocator, out, overrides);
}

li_status li_vtl_check(const char *text, size_t len, li_error *err)
{
    lii_vtl v = { .template = lii_slice(text, len), .err = err };

    if (text)
        return run(&v, &lii_malloc_allocator, NULL, NULL);
    return lii_is_null(err, "text");
}
