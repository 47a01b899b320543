/* from_source_bundle.c - reads from a bundle of esbuild which file is its entry, and which packages it leaves out.
 *
 * esbuild writes the entry's code last, and in CommonJS its exports earlier. A comment before each file's code names
 * that file. In a minified bundle, only the source map tells which file a place belongs to. */
#include <stdio.h>
#include <unistd.h>

#include "base/base64.h"
#include "base/percent.h"
#include "server/reload/from_source.h"

#define IDENTIFIER "%*[A-Za-z0-9_$]"
#define PATH_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789@/_.-"

enum { EXTERNALS_MAX = 300, PACKAGE_NAME_MAX = 214, BANNER_MAX = 1000 };

typedef struct bundle_text {
    const char *path;
    char folder[PATH_MAX];
    char *code;
    const char *end; /* of the code, before the comment with the source map */
    cJSON *map;      /* NULL: it has none */
} bundle_text;

/* A place in the code of the entry: its exports, as in `module.exports = __toCommonJS(app_exports)`, or else the end. */
static const char *find_place_of_entry(const bundle_text *b)
{
    for (const char *at = b->code; (at = strstr(at, "module.exports")) != NULL; at++) {
        char statement[200];
        int len = 0;

        snprintf(statement, sizeof statement, "%.199s", at);
        (void)sscanf(statement, "module.exports = " IDENTIFIER "(" IDENTIFIER ");%n", &len);
        if (len > 0 && at > b->code && strchr(";\n", at[-1]))
            return at;
    }
    return b->end;
}

/* A name is relative to the bundle, or to a folder above it, in which esbuild has run. CDK's container has the project
 * in /asset-input. */
static void resolve_entry(const bundle_text *b, const char *name, char entry[PATH_MAX])
{
    static const char mounted[] = "asset-input/";
    const char *in_container = strstr(name, mounted);
    char path[PATH_TEXT];

    if (in_container)
        name = in_container + strlen(mounted);
    if (!sources_find_above(b->folder, name, path) || !realpath(path, entry) || strstr(entry, "/node_modules/") ||
        file_is_in_folder(entry, b->folder))
        entry[0] = '\0';
}

/* ---- comments */

/* Returns 0 if no comment before this place names a file. */
static int read_last_comment(const bundle_text *b, const char *place, char name[PATH_MAX])
{
    for (const char *end = place; end > b->code;) {
        const char *newline = memrchr(b->code, '\n', (size_t)(end - b->code));
        const char *line = newline ? newline + 1 : b->code;

        if (end - line > 3 && strncmp(line, "// ", 3) == 0) {
            snprintf(name, PATH_MAX, "./%.*s", (int)(end - line - 3), line + 3);
            if (sources_has_extension(name, SOURCES_TYPESCRIPT SOURCES_JAVASCRIPT))
                return 1;
        }
        end = newline ? newline : b->code;
    }
    return 0;
}

/* ---- the source map */

/* Sets the end of the code, too. */
static void read_map(bundle_text *b, size_t len)
{
    static const char comment[] = "\n//# sourceMappingURL=";
    static const char inline_map[] = "data:application/json;base64,";
    char *last = NULL;
    char path[PATH_MAX + 10];

    for (char *at = b->code; (at = strstr(at, comment)) != NULL; at++)
        last = at;
    b->end = last ? last : b->code + len;
    if (last && strncmp(last + strlen(comment), inline_map, strlen(inline_map)) == 0) {
        char *data = last + strlen(comment) + strlen(inline_map);

        b->map = cJSON_ParseWithLength(data, lii_base64_read_lenient(data, strlen(data)));
        *data = '\0';
        return;
    }
    snprintf(path, sizeof path, "%s.map", b->path);
    b->map = read_json_file(path);
}

/* Reads one number of the mappings: base64 digits of five bits each, of which the lowest is the sign. */
static long read_number(const char **at)
{
    static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    enum { MORE = 32, SHIFT_MAX = 25 };
    unsigned long bits = 0;
    unsigned long digit = MORE;

    for (int shift = 0; **at && digit & MORE && shift <= SHIFT_MAX; shift += 5) {
        const char *found = strchr(digits, *(*at)++);

        digit = found ? (unsigned long)(found - digits) : 0;
        bits |= (digit % MORE) << shift;
    }
    return bits & 1 ? -(long)(bits >> 1) : (long)(bits >> 1);
}

/* The index among the map's sources of the last mapping at or before a place, or -1. */
static int64_t find_source_index(const bundle_text *b, const char *place)
{
    const char *at = member_text(b->map, "mappings");
    const char *line = b->code;
    int64_t column = 0;
    int64_t index = 0;
    int64_t found = -1;

    while (*at && line) {
        if (*at == ';') {
            line = memchr(line, '\n', (size_t)(place - line));
            line = line ? line + 1 : NULL;
            column = 0;
        }
        if (*at == ';' || *at == ',') {
            at++;
            continue;
        }
        column += read_number(&at);
        if (column > place - line)
            break;
        if (*at && *at != ',' && *at != ';') {
            index += read_number(&at);
            found = index;
        }
        at += strcspn(at, ",;");
    }
    return found;
}

static int read_mapped_name(const bundle_text *b, const char *place, char name[PATH_MAX])
{
    const cJSON *sources = cJSON_GetObjectItemCaseSensitive(b->map, "sources");
    int64_t index = find_source_index(b, place);
    const char *url = NULL;

    if (index >= 0 && index < cJSON_GetArraySize(sources))
        url = cJSON_GetStringValue(cJSON_GetArrayItem(sources, (int)index));
    return url && lii_percent_decode(lii_slice(url, LI_Z), 0, name, PATH_MAX) >= 0;
}

/* ---- the packages that are left out */

/* Takes the package from the text after an import's quote. Returns 0 if it names none, such as ./a or node:fs. */
static int read_package_name(const char *text, char name[PACKAGE_NAME_MAX + 1])
{
    size_t len = strspn(text, PATH_CHARACTERS);
    size_t name_len = strcspn(text, "/\"");

    if (text[len] != '"' || len == 0 || strchr("./-", text[0]))
        return 0;
    if (text[0] == '@' && text[name_len] == '/')
        name_len += 1 + strcspn(text + name_len + 1, "/\"");
    return snprintf(name, PACKAGE_NAME_MAX + 1, "%.*s", (int)name_len, text) <= PACKAGE_NAME_MAX;
}

/* A string may look like an import, so a package whose files are in the bundle does not count. files names them. */
static char **list_externals(const bundle_text *b, const char *files)
{
    static const char *const imports[] = { "require(\"", "import(\"", "from \"", "from\"", "import \"", "import\"" };
    text_set seen = TEXT_SET_EMPTY;
    char **externals = list_new();
    char name[PACKAGE_NAME_MAX + 1], folder[PACKAGE_NAME_MAX + 20];

    for (size_t i = 0; i < sizeof imports / sizeof imports[0]; i++) {
        for (const char *at = b->code; (at = strstr(at, imports[i])) != NULL; at++) {
            if (seen.table.count == EXTERNALS_MAX || !read_package_name(at + strlen(imports[i]), name))
                continue;
            snprintf(folder, sizeof folder, "node_modules/%s/", name);
            if (set_add(&seen, name) && !strstr(files, folder))
                externals = list_add(externals, "--external:%s", name);
        }
    }
    set_clear(&seen);
    if (!strstr(files, "node_modules/@aws-sdk/")) /* CDK's default, which also covers the imports of later saves */
        externals = list_add(externals, "--external:@aws-sdk/*");
    return externals;
}

/* ---- the banner */

/* Nothing marks the end of a banner, so this looks at the beginning of the bundle. */
static int banner_has(const bundle_text *b, const char *text)
{
    return memmem(b->code, strnlen(b->code, BANNER_MAX), text, strlen(text)) != NULL;
}

static int banner_defines_paths(const bundle_text *b)
{
    static const char *const definitions[] = { "__dirname =", "__dirname=", "__filename =", "__filename=" };

    for (size_t i = 0; i < sizeof definitions / sizeof definitions[0]; i++)
        if (banner_has(b, definitions[i]))
            return 1;
    return 0;
}

void from_source_read_bundle(const char *path, built_bundle *out)
{
    bundle_text b = { .path = path };
    char name[PATH_MAX];
    const char *why, *place;
    char *mapped_files;
    size_t len = 0;

    *out = (built_bundle){ 0 };
    b.code = lii_file_read_package(path, &len, &why);
    if (!b.code) {
        out->externals = list_new();
        return;
    }
    snprintf(b.folder, sizeof b.folder, "%.*s", (int)(strrchr(path, '/') - path), path);
    read_map(&b, len);
    place = find_place_of_entry(&b);
    out->names_files = b.map ? read_mapped_name(&b, place, name) : read_last_comment(&b, place, name);
    if (out->names_files)
        resolve_entry(&b, name, out->entry);
    out->creates_require = banner_has(&b, "createRequire");
    out->defines_paths = banner_defines_paths(&b);
    mapped_files = cJSON_PrintUnformatted(cJSON_GetObjectItemCaseSensitive(b.map, "sources"));
    out->externals = list_externals(&b, mapped_files ? mapped_files : b.code);
    cJSON_free(mapped_files);
    cJSON_Delete(b.map);
    free(b.code);
}
