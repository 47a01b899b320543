/* map.c - a JSON object with a hash index. cJSON searches an object linearly, which is too slow for the thousands of
 * resources that a template may have. A stack keeps its state in these maps. */
#include "template/apply/apply.h"

lii_json_map *lii_json_map_new(cJSON *object)
{
    lii_json_map *map = calloc(1, sizeof *map);
    cJSON *member;

    if (!map) {
        cJSON_Delete(object);
        return NULL;
    }
    if (!cJSON_IsObject(object)) {
        cJSON_Delete(object);
        object = cJSON_CreateObject();
    }
    map->object = object;
    lii_table_init(&map->index, &lii_malloc_allocator);
    if (!map->object || lii_table_reserve(&map->index, (size_t)cJSON_GetArraySize(map->object)) != LI_OK) {
        lii_json_map_free(map);
        return NULL;
    }
    cJSON_ArrayForEach(member, map->object) {

        lii_table_put(&map->index, member->string, strlen(member->string), member, NULL);
    }
    return map;
}

void lii_json_map_free(lii_json_map *map)
{
    if (!map)
        return;
    lii_table_fini(&map->index);
    cJSON_Delete(map->object);
    free(map);
}

cJSON *lii_json_map_get(const lii_json_map *map, const char *key)
{
    if (!map)
        return NULL;
    return lii_table_get(&map->index, key, strlen(key));
}

cJSON *lii_json_map_add(lii_json_map *map, const char *key)
{
    cJSON *member = lii_json_map_get(map, key);

    if (member || !map || lii_table_reserve(&map->index, 1) != LI_OK)
        return member;
    member = lii_doc_try_add(map->object, key, cJSON_CreateObject());
    if (member)
        lii_table_put(&map->index, member->string, strlen(key), member, NULL);
    return member;
}

int lii_json_map_set(lii_json_map *map, const char *key, const char *name, const char *text)
{
    cJSON *member = lii_json_map_add(map, key);

    lii_entry_set(member, name, text);
    if (lii_doc_is_complete(member))
        return 1;
    lii_json_map_remove(map, key);
    return 0;
}

void lii_json_map_remove(lii_json_map *map, const char *key)
{
    cJSON *member = map ? lii_table_remove(&map->index, key, strlen(key)) : NULL;

    if (member)
        cJSON_Delete(cJSON_DetachItemViaPointer(map->object, member));
}
