/* names.c - the other names by which a test finds a resource: its physical name, and the logical ID without the hash
 * that CDK appends. describe.c calls it. */
#include "template/project/project.h"

enum { HASH_DIGITS = 8, KEY_SIZE = 2200 };
enum { PHYSICAL, CONSTRUCT }; /* in order of precedence */

/* Returns the name of this kind in text, or "" if the resource has none. */
static const char *find_name(const cJSON *resource, int kind, char *text, size_t size)
{
    const char *id = lii_member_text(resource, "LogicalId");
    size_t len = strlen(id);

    if (kind == PHYSICAL)
        return lii_member_text(resource, "Name");
    if (len <= HASH_DIGITS || strspn(id + len - HASH_DIGITS, "0123456789ABCDEF") != HASH_DIGITS)
        return "";
    snprintf(text, size, "%.*s", (int)(len - HASH_DIGITS), id);
    return text;
}

/* owners has a member "GROUP NAME" for each name that is taken. Its "Id" is "" if the name finds nothing new. */
static int claim(lii_json_map *owners, const char *group, const char *name, const char *id, const char *kind)
{
    char key[KEY_SIZE];
    const cJSON *owner;

    snprintf(key, sizeof key, "%s %s", group, name);
    owner = lii_json_map_get(owners, key);
    if (!owner)
        return lii_json_map_set(owners, key, "Id", id) && lii_json_map_set(owners, key, "Kind", kind);
    if (strcmp(lii_member_text(owner, "Kind"), kind) == 0) /* the name is ambiguous */
        return lii_json_map_set(owners, key, "Id", "");
    return 1;
}

static int claim_in_groups(lii_json_map *owners, const cJSON *resource, const char *name, const char *id,
                           const char *kind)
{
    if (!name[0])
        return 1;
    return claim(owners, "resource", name, id, kind) &&
           claim(owners, lii_member_text(resource, "Type"), name, id, kind);
}

static int claim_all(lii_json_map *owners, const cJSON *resources)
{
    const cJSON *resource;
    char text[KEY_SIZE / 2];
    int kind;

    cJSON_ArrayForEach(resource, resources) {
        if (!claim_in_groups(owners, resource, lii_member_text(resource, "LogicalId"), "", "logical"))
            return 0;
    }
    for (kind = PHYSICAL; kind <= CONSTRUCT; kind++) {
        cJSON_ArrayForEach(resource, resources) {
            const char *name = find_name(resource, kind, text, sizeof text);
            const char *id = lii_member_text(resource, "LogicalId");

            if (!claim_in_groups(owners, resource, name, id, kind == PHYSICAL ? "physical" : "construct"))
                return 0;
        }
    }
    return 1;
}

static void add_alias(cJSON *aliases, const char *key, const char *id)
{
    size_t len = strcspn(key, " ");
    char group[32];
    cJSON *names;

    snprintf(group, sizeof group, "%.*s", (int)len, key);
    names = lii_doc_ensure_object(aliases, group);
    lii_doc_add_string(names, key + len + 1, id);
}

cJSON *lii_project_aliases(const cJSON *resources)
{
    lii_json_map *owners = lii_json_map_new(NULL);
    cJSON *aliases = NULL;
    const cJSON *owner;

    if (owners && claim_all(owners, resources)) {
        aliases = cJSON_CreateObject();
        cJSON_ArrayForEach(owner, owners->object) {
            if (lii_member_text(owner, "Id")[0])
                add_alias(aliases, owner->string, lii_member_text(owner, "Id"));
        }
    }
    lii_json_map_free(owners);
    return aliases;
}
