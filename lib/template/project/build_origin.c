/* build_origin.c - finds out from which folder `sam build` has built a function or layer. code.c calls it.
 *
 * Templates in one directory share .aws-sam/build, so a build with the right logical ID may be that of another
 * template. The SAM CLI records the sources in .aws-sam/build.toml. */
#include "template/project/project.h"

static void add_origin(li_project *p, const cJSON *name, const cJSON *definition)
{
    if (!cJSON_IsString(name))
        return;
    if (!lii_json_map_set(p->root->origins, name->valuestring, "CodeUri", lii_member_text(definition, "codeuri")))
        p->is_out_of_memory = 1;
}

/* A file that is missing or damaged says nothing about the builds. */
static void read_origins(li_project *p)
{
    char path[LII_PATH_SIZE + 30], problem[200];
    const cJSON *definition, *name;
    const char *why;
    size_t len;
    cJSON *record;
    char *text;

    snprintf(path, sizeof path, "%s/.aws-sam/build.toml", p->root->folder);
    text = lii_file_read(path, &len, &why);
    record = text ? lii_toml_read(text, problem, sizeof problem) : NULL;
    cJSON_ArrayForEach(definition, lii_member(record, "function_build_definitions")) {
        cJSON_ArrayForEach(name, lii_member(definition, "functions")) {
            add_origin(p, name, definition);
        }
    }
    cJSON_ArrayForEach(definition, lii_member(record, "layer_build_definitions")) {
        add_origin(p, lii_member(definition, "layer"), definition);
    }
    cJSON_Delete(record);
    free(text);
}

/* The recorded path is absolute, so one outside the project means only that the project was moved or copied. */
int lii_build_is_of_other_source(li_project *p, const char *build, const char *source)
{
    const char *folder = p->root->folder;
    size_t len = strlen(folder);
    char real[LII_PATH_SIZE];
    const char *origin;

    if (!p->root->origins) {
        p->root->origins = lii_json_map_new(NULL);
        if (!p->root->origins) {
            p->is_out_of_memory = 1;
            return 0;
        }
        read_origins(p);
    }
    origin = lii_member_text(lii_json_map_get(p->root->origins, build), "CodeUri");
    if (!lii_path_is_absolute(origin) || lii_path_resolve(origin, real))
        return 0;
    if (strncmp(real, folder, len) != 0 || !strchr("/\\", real[len]))
        return 0;
    return strcmp(real, source) != 0;
}
