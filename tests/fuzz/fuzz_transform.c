/* fuzz_transform.c - any map, template and event, with a NUL between them: what a template that is found right makes is JSON, unless
 * it is a document and has to do with lists or objects. Several lines that each hold a JSON string are valid too. */
#include <stdlib.h>
#include <string.h>

#include "base/slice.h"
#include "service/target_input.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* Whether one of the values is a list or an object. */
static int has_container(lii_json_value map, lii_json_value event)
{
    lii_json_value key, path;
    char text[257];
    size_t at = 0;
    int found = 0;
    lii_buf value;

    lii_buf_init(&value, NULL);
    while (lii_json_next(map, &at, &key, &path)) {
        lii_buf_clear(&value);
        found |= lii_event_path_write(event, lii_slice(text, lii_json_text(path, text, sizeof text)), &value) &&
                 (value.data[0] == '[' || value.data[0] == '{');
    }
    lii_buf_fini(&value);
    return found;
}

static int is_text(li_slice template)
{
    while (template.len > 0 && strchr(" \t\r\n", *template.ptr))
        template = lii_slice(template.ptr + 1, template.len - 1);
    return template.len > 0 && *template.ptr == '"';
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const lii_event_facts facts = { "arn:r", "r", "2026-01-01T00:00:00Z" };
    const char *text = (const char *)data, *end = text + size, *parts[3];
    size_t lens[3];
    lii_json_value map;
    lii_buf out;
    int i;

    for (i = 0; i < 3; i++) {
        const char *stop = i < 2 && text < end ? memchr(text, '\0', (size_t)(end - text)) : end;

        if (!stop)
            return 0;
        parts[i] = text;
        lens[i] = (size_t)(stop - text);
        text = stop < end ? stop + 1 : end;
    }
    memset(&map, 0, sizeof map);
    if (lii_json_check(parts[0], lens[0], 100, NULL) == 0)
        map = lii_json_root(parts[0], lens[0]);
    if (map.type != LII_JSON_OBJECT)
        memset(&map, 0, sizeof map);
    if (lii_json_check(parts[2], lens[2], 100, NULL) != 0 || lii_json_root(parts[2], lens[2]).type != LII_JSON_OBJECT ||
        lii_transform_check(map, lii_slice(parts[1], lens[1]), NULL, NULL) != LI_OK)
        return 0;
    lii_buf_init(&out, NULL);
    lii_transform_write(map, lii_slice(parts[1], lens[1]), lii_json_root(parts[2], lens[2]), &facts, &out);
    if (out.status != LI_OK)
        abort();
    if (lii_json_check(out.data, out.len, LII_JSON_DEPTH, NULL) != 0 && !lii_transform_is_lines(lii_slice(out.data, out.len)) &&
        (is_text(lii_slice(parts[1], lens[1])) || !has_container(map, lii_json_root(parts[2], lens[2]))))
        abort();
    lii_buf_fini(&out);
    return 0;
}
