/* document.h - adds members to cJSON documents, so that running out of memory cannot go unnoticed.
 *
 * The API library, the template library and the server use these functions instead of cJSON_Add… and cJSON_Replace…,
 * which tests/house/cjson.sh refuses. The core does not include this file, because it does not depend on cJSON.
 *
 * A failure is sticky, as it is in lii_buf. An object or array that could not take a member gets the type
 * cJSON_Invalid, and so do its copies. It can still be searched and deleted, but cJSON_Print… returns NULL for any
 * document that contains it. Code that builds a document therefore checks only once: the result of printing it, or
 * lii_doc_is_complete if the document is not printed.
 *
 * Each function that adds a member returns that member, or NULL if it failed. It takes ownership of the item in both
 * cases. The container and the item may be NULL, which stands for an allocation that failed earlier. */
#ifndef LII_JSON_DOCUMENT_H
#define LII_JSON_DOCUMENT_H

#include <errno.h>
#include <string.h>

#include <cjson/cJSON.h>

#include "json/write.h"

/* Parses a text that may be invalid. Returns LI_OK, LI_E_JSON or LI_E_NOMEM; *document is NULL after an error. cJSON
 * does not say why it failed, but malloc sets errno. */
static inline li_status lii_doc_parse(const char *text, size_t len, cJSON **document)
{
    errno = 0;
    *document = cJSON_ParseWithLength(text, len);
    if (*document)
        return LI_OK;
    return errno == ENOMEM ? LI_E_NOMEM : LI_E_JSON;
}

/* The same as a callback that is given JSON. Its first argument is a cJSON **, which gets NULL after an error. */
static inline void lii_doc_receive(void *document, const char *text, size_t len)
{
    *(cJSON **)document = cJSON_ParseWithLength(text, len);
}

static inline cJSON *lii_doc_get(const cJSON *object, const char *name)
{
    return cJSON_GetObjectItemCaseSensitive(object, name);
}

/* Writes a document as a member of the writer's current object. A failure becomes the status of the writer's buffer. */
static inline void lii_doc_write(lii_json_writer *w, const char *name, const cJSON *document)
{
    char *text = cJSON_PrintUnformatted(document);

    if (!text) {
        w->out->status = LI_E_NOMEM;
        return;
    }
    lii_json_member_raw(w, name, text, strlen(text));
    cJSON_free(text);
}

/* Marks a container as incomplete, and deletes the item that it should have got. Returns NULL. */
static inline cJSON *lii_doc_fail(cJSON *container, cJSON *item)
{
    cJSON_Delete(item);
    if (container)
        container->type &= cJSON_IsReference | cJSON_StringIsConst; /* keeps the flags; cJSON_Invalid is 0 */
    return NULL;
}

/* Returns whether the document exists, and nothing that was added to it or to its members is missing. */
static inline int lii_doc_is_complete(const cJSON *document)
{
    const cJSON *member;

    if (!document || cJSON_IsInvalid(document))
        return 0;
    for (member = document->child; member; member = member->next)
        if (!lii_doc_is_complete(member))
            return 0;
    return 1;
}

/* Adds an item to the end of an array. An item that already has a name may also be appended to an object. */
static inline cJSON *lii_doc_append(cJSON *array, cJSON *item)
{
    if (!cJSON_AddItemToArray(array, item))
        return lii_doc_fail(array, item);
    return item;
}

static inline cJSON *lii_doc_add(cJSON *object, const char *name, cJSON *item)
{
    if (!cJSON_AddItemToObject(object, name, item))
        return lii_doc_fail(object, item);
    return item;
}

/* Adds to a document that outlives the current operation, and so must stay valid. If the item is incomplete or memory
 * runs out, the object is unchanged and is not marked. */
__attribute__((warn_unused_result)) static inline cJSON *lii_doc_try_add(cJSON *object, const char *name, cJSON *item)
{
    if (lii_doc_is_complete(item) && cJSON_AddItemToObject(object, name, item))
        return item;
    cJSON_Delete(item);
    return NULL;
}

/* Like lii_doc_add, but does not copy the name, which must outlive the document. */
static inline cJSON *lii_doc_add_static(cJSON *object, const char *name, cJSON *item)
{
    if (!cJSON_AddItemToObjectCS(object, name, item))
        return lii_doc_fail(object, item);
    return item;
}

static inline cJSON *lii_doc_add_copy(cJSON *object, const char *name, const cJSON *item)
{
    return lii_doc_add(object, name, cJSON_Duplicate(item, 1));
}

static inline cJSON *lii_doc_add_string(cJSON *object, const char *name, const char *text)
{
    return lii_doc_add(object, name, cJSON_CreateString(text));
}

static inline cJSON *lii_doc_add_number(cJSON *object, const char *name, double number)
{
    return lii_doc_add(object, name, cJSON_CreateNumber(number));
}

static inline cJSON *lii_doc_add_bool(cJSON *object, const char *name, int value)
{
    return lii_doc_add(object, name, cJSON_CreateBool(value));
}

static inline cJSON *lii_doc_add_object(cJSON *object, const char *name)
{
    return lii_doc_add(object, name, cJSON_CreateObject());
}

static inline cJSON *lii_doc_add_array(cJSON *object, const char *name)
{
    return lii_doc_add(object, name, cJSON_CreateArray());
}

/* Like lii_doc_add, but deletes an earlier member of that name. */
static inline cJSON *lii_doc_set(cJSON *object, const char *name, cJSON *item)
{
    cJSON_DeleteItemFromObjectCaseSensitive(object, name);
    return lii_doc_add(object, name, item);
}

/* Returns the member of that name, and adds an empty object if there is none. */
static inline cJSON *lii_doc_ensure_object(cJSON *object, const char *name)
{
    cJSON *member = lii_doc_get(object, name);

    return member ? member : lii_doc_add_object(object, name);
}

/* Does nothing if there is no such member. */
static inline void lii_doc_rename(cJSON *object, const char *from, const char *to)
{
    cJSON *member = cJSON_DetachItemFromObjectCaseSensitive(object, from);

    if (member)
        lii_doc_add(object, to, member);
}

/* Creates an object with one string. */
static inline cJSON *lii_doc_object_with(const char *name, const char *text)
{
    cJSON *object = cJSON_CreateObject();

    lii_doc_add_string(object, name, text);
    return object;
}

/* Puts a new item, which has no name yet, in the place of a member of an object or array. The member is deleted. */
static inline cJSON *lii_doc_replace(cJSON *container, cJSON *member, cJSON *item)
{
    if (!container || !member || !item)
        return lii_doc_fail(container, item);
    /* The name is moved, because cJSON 1.7.15 does not notice when it fails to copy one. */
    item->string = member->string;
    item->type |= member->type & cJSON_StringIsConst;
    member->string = NULL;
    cJSON_ReplaceItemViaPointer(container, member, item);
    return item;
}

#endif
