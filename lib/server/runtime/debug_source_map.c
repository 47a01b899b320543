/* debug_source_map.c - rewrites the source map of a bundle so that VS Code finds its sources. debug_process.c calls it
 * before it starts a process.
 *
 * esbuild names each source by a relative URL, with escapes for characters such as brackets and accented letters.
 * VS Code decodes these only in an absolute URL. Node.js reads both forms. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/file.h"
#include "base/percent.h"
#include "server/runtime/debug.h"

/* A source that is not a file stays as it is. Returns 0 if memory ran out. */
static int make_source_absolute(cJSON *sources, cJSON *source, const char *map_path)
{
    int folder_len = (int)(strrchr(map_path, '/') - map_path);
    char relative[PATH_TEXT], path[2 * PATH_TEXT], real[LII_PATH_SIZE];
    lii_buf url;
    int is_set;

    if (!cJSON_IsString(source) ||
        lii_percent_decode(lii_slice(source->valuestring, LI_Z), 0, relative, sizeof relative) < 0)
        return 1;
    snprintf(path, sizeof path, "%.*s/%s", folder_len, map_path, relative);
    if (lii_path_resolve(path, real) != NULL)
        return 1;
    lii_buf_init(&url, &lii_malloc_allocator);
    lii_buf_add_z(&url, "file://");
    lii_percent_encode(&url, lii_slice(real, LI_Z), LII_UNRESERVED "/");
    is_set = lii_buf_add_byte(&url, '\0') == LI_OK && lii_doc_replace(sources, source, cJSON_CreateString(url.data));
    lii_buf_fini(&url);
    return is_set;
}

/* Other functions may run from the same bundle, so the file is replaced in one step. Returns NULL, or why that
 * failed. */
static const char *replace_map(const char *path, const cJSON *map, uint16_t port)
{
    char *text = cJSON_PrintUnformatted(map);
    const char *why = NULL;
    char next[2 * PATH_TEXT + 10];
    FILE *file;

    if (!text)
        return "out of memory";
    snprintf(next, sizeof next, "%s.%u", path, port);
    file = fopen(next, "we");
    if (!file || fputs(text, file) == EOF)
        why = strerror(errno);
    if (file && fclose(file) != 0)
        why = strerror(errno);
    if (!why && rename(next, path) != 0)
        why = strerror(errno);
    if (why)
        remove(next);
    cJSON_free(text);
    return why;
}

/* A map without sourceRoot has been rewritten already. */
void debug_prepare_source_map(const process_spec *of)
{
    char path[2 * PATH_TEXT];
    const char *why = NULL;
    cJSON *map, *sources, *source, *next;
    size_t len;
    char *text;

    if (!command_node_find_source_map(of, path))
        return;
    text = lii_file_read_package(path, &len, &why);
    map = cJSON_Parse(text);
    if (text)
        why = map ? NULL : "it is not valid JSON";
    free(text);
    if (cJSON_HasObjectItem(map, "sourceRoot")) {
        cJSON_DeleteItemFromObject(map, "sourceRoot");
        sources = cJSON_GetObjectItemCaseSensitive(map, "sources");
        for (source = sources ? sources->child : NULL; source; source = next) {
            next = source->next;
            if (!make_source_absolute(sources, source, path))
                why = "out of memory";
        }
        if (!why)
            why = replace_map(path, map, of->debug_port);
    }
    if (why)
        log_line(LI_LOG_WARN, "%s: breakpoints may not bind, because the source map %s cannot be rewritten: %s",
                 of->info.name, path, why);
    cJSON_Delete(map);
}
