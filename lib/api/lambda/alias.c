/* alias.c - the operations on aliases and their weights (INV-633..636). */
#include <cjson/cJSON.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "api/request.h"

#define MEMBERS "Name:s FunctionVersion:s Description:s RoutingConfig:o RevisionId:s"

static void write_weight(lii_json_writer *w, const char *version, double weight)
{
    char text[40];
    int n = snprintf(text, sizeof text, "%.15g", weight), i;

    if (strtod(text, NULL) != weight)
        n = snprintf(text, sizeof text, "%.17g", weight);
    for (i = 0; i < n; i++)      /* JSON's point in any locale */
        if (text[i] == ',')
            text[i] = '.';
    lii_json_key(w, "RoutingConfig");
    lii_json_open(w, '{');
    lii_json_key(w, "AdditionalVersionWeights");
    lii_json_open(w, '{');
    lii_json_member_raw(w, version, text, (size_t)n);
    lii_json_close(w, '}');
    lii_json_close(w, '}');
}

static void write_alias(lii_json_writer *w, const li_alias_info *a)
{
    lii_json_open(w, '{');
    lii_json_member_string(w, "AliasArn", a->arn, LI_Z);
    lii_json_member_string(w, "Name", a->name, LI_Z);
    lii_json_member_string(w, "FunctionVersion", a->function_version, LI_Z);
    lii_json_member_string(w, "Description", a->description, LI_Z);
    if (a->additional_version[0])
        write_weight(w, a->additional_version, a->weight);
    lii_json_member_string(w, "RevisionId", a->revision_id, LI_Z);
    lii_json_close(w, '}');
}

static void reply_alias(lii_request *request, int32_t http, li_status status, const li_alias_info *info, const li_error *err)
{
    lii_json_writer w;

    if (status != LI_OK) {
        lii_reply_status(request, status, err);
        return;
    }
    lii_json_begin(&w, &request->out);
    write_alias(&w, info);
    lii_reply(request, http);
}

static int wrong_weight(lii_request *request, const cJSON *entry, const char *what)
{
    char shown[200];

    snprintf(shown, sizeof shown, entry->valuedouble == entry->valueint ? "{%.100s=%.1f}" : "{%.100s=%g}", entry->string, entry->valuedouble);
    lii_reply_validation(request, "routingConfig.additionalVersionWeights", shown, what);
    return -1;
}

/* Read {"AdditionalVersionWeights":{"N":w}}: one at most; none clears. 0, or -1. */
static int read_weights(lii_request *request, const cJSON *body, li_alias_spec *spec)
{
    const cJSON *routing = cJSON_GetObjectItemCaseSensitive(body, "RoutingConfig"), *weights, *entry;

    if (!cJSON_IsObject(routing))
        return 0;
    weights = cJSON_GetObjectItemCaseSensitive(routing, "AdditionalVersionWeights");
    entry = cJSON_IsObject(weights) ? weights->child : NULL;
    if ((weights && !cJSON_IsObject(weights) && !cJSON_IsNull(weights)) || (entry && !cJSON_IsNumber(entry))) {
        lii_reply_error(request, 400, "SerializationException", "User",
                        "AdditionalVersionWeights must be an object that maps versions to numbers");
        return -1;
    }
    if (!entry) {
        spec->additional_version = lii_slice("", 0);
        return 0;
    }
    if (entry->next) {
        lii_reply_error(request, 400, "InvalidParameterValueException", "User",
                        "Number of items in AdditionalVersionWeights cannot be greater than 1");
        return -1;
    }
    if (entry->string[0] == '\0' || strspn(entry->string, "0123456789") != strlen(entry->string))
        return wrong_weight(request, entry,
                            "Map keys must satisfy constraint: [Member must have length less than or equal to 1024, Member must "
                            "have length greater than or equal to 1, Member must satisfy regular expression pattern: [0-9]+]");
    if (!(entry->valuedouble >= 0.0 && entry->valuedouble <= 1.0))
        return wrong_weight(request, entry,
                            "Map value must satisfy constraint: [Member must have value less than or equal to 1.0, Member must "
                            "have value greater than or equal to 0.0, Member must not be null]");
    spec->additional_version = li_z(entry->string);
    spec->weight = entry->valuedouble;
    return 0;
}

/* As the API model has it: $LATEST or digits, up to 1024 of them. */
static int check_version(lii_request *request, const char *version)
{
    li_slice text = lii_slice(version, LI_Z);

    if (lii_check_length(request, "functionVersion", text, 1024) != 0)
        return -1;
    if (lii_slice_is(text, "$LATEST") || lii_slice_is(text, "$LATEST.PUBLISHED") || (text.len > 0 && strspn(version, "0123456789") == text.len))
        return 0;
    lii_reply_validation(request, "functionVersion", version,
                         text.len > 0 ? "Member must satisfy regular expression pattern: (\\$LATEST(\\.PUBLISHED)?|[0-9]+)"
                                      : "Member must have length greater than or equal to 1");
    return -1;
}

static int read_spec(lii_request *request, const cJSON *body, li_alias_spec *spec)
{
    spec->function_version = lii_body_text(body, "FunctionVersion");
    spec->description = lii_body_text(body, "Description");
    if ((spec->function_version.ptr && check_version(request, spec->function_version.ptr) != 0) ||
        lii_check_length(request, "description", spec->description, 256) != 0)
        return -1;
    return read_weights(request, body, spec);
}

/* Check for the members that creating needs. 0, or -1. */
static int check_required(lii_request *request, const li_alias_spec *spec)
{
    const char *missing = !spec->name.ptr ? "name" : !spec->function_version.ptr ? "functionVersion" : NULL;

    if (!missing)
        return 0;
    lii_reply_validation(request, missing, NULL, "Member must not be null");
    return -1;
}

static void already_exists(lii_request *request, const char *alias)
{
    li_slice name = request->parts[0];
    li_function_info info = { .size = sizeof info };

    li_function_describe(request->engine, name.ptr, name.len, NULL, 0, &info, NULL);
    lii_reply_error(request, 409, "ResourceConflictException", "User", "Alias already exists: %s:%s", info.arn, alias);
}

/* The alias's name is checked as the API model has it: its patterns differ from a qualifier's. */
static int check_name(lii_request *request, li_slice name, const char *member)
{
    size_t i, digits = 0;
    char shown[140];

    name = lii_measured(name);
    for (i = 0; i < name.len && (strchr("-_", name.ptr[i]) || (name.ptr[i] >= '0' && name.ptr[i] <= '9') ||
                                 (name.ptr[i] >= 'a' && name.ptr[i] <= 'z') || (name.ptr[i] >= 'A' && name.ptr[i] <= 'Z'));
         i++)
        digits += name.ptr[i] >= '0' && name.ptr[i] <= '9';
    if (name.len > 0 && name.len <= 128 && i == name.len && digits < name.len)
        return 0;
    snprintf(shown, sizeof shown, "%.*s", LII_TEXT_OF(name));
    lii_reply_validation(request, member, shown,
                         name.len > 128 ? "Member must have length less than or equal to 128"
                         : name.len < 1 ? "Member must have length greater than or equal to 1"
                                        : "Member must satisfy regular expression pattern: (?!^[0-9]+$)([a-zA-Z0-9-_]+)");
    return -1;
}

static int matches_spec(const li_alias_info *info, const li_alias_spec *spec)
{
    return lii_slice_is(spec->function_version, info->function_version) &&
           lii_slice_is(spec->description, info->description) &&
           lii_slice_is(spec->additional_version, info->additional_version) &&
           (!info->additional_version[0] || info->weight == spec->weight);
}

/* An update leaves the members alone that it does not give, so they are given as empty. An alias that already matches
 * keeps its revision. */
static li_status replace_alias(const lii_request *request, li_alias_spec *spec, li_alias_info *info, li_error *err)
{
    li_slice function = request->parts[0];
    li_status status;

    if (!spec->description.ptr)
        spec->description = LII_S("");
    if (!spec->additional_version.ptr)
        spec->additional_version = LII_S("");
    status = li_alias_get(request->engine, function.ptr, function.len, spec->name.ptr, spec->name.len, info, err);
    if (status != LI_OK || matches_spec(info, spec))
        return status;
    return li_alias_update(request->engine, function.ptr, function.len, spec, info, err);
}

static void create_alias(lii_request *request)
{
    li_slice name = request->parts[0];
    li_alias_spec spec = LI_ALIAS_SPEC_INIT;
    li_error err = LI_ERROR_INIT;
    li_alias_info info = { .size = sizeof info };
    li_status status;
    cJSON *body = lii_body_with(request, MEMBERS);

    if (!body)
        return;
    spec.name = lii_body_text(body, "Name");
    if (read_spec(request, body, &spec) != 0 || check_required(request, &spec) != 0 ||
        check_name(request, spec.name, "name") != 0) {
        cJSON_Delete(body);
        return;
    }
    status = li_alias_create(request->engine, name.ptr, name.len, &spec, &info, &err);
    if (status == LI_E_CONFLICT && lii_request_replaces(request))
        status = replace_alias(request, &spec, &info, &err);
    if (status == LI_E_CONFLICT)
        already_exists(request, spec.name.ptr);
    else if (status == LI_E_NOT_FOUND && err.detail == LI_DETAIL_FUNCTION_NOT_FOUND && !strchr(strstr(err.subject, ":function:") + 10, ':'))
        lii_reply_error(request, 404, "ResourceNotFoundException", "User", "Function not found: %s:%s", err.subject, spec.function_version.ptr);
    else
        reply_alias(request, 201, status, &info, &err);
    cJSON_Delete(body);
}

static void update_alias(lii_request *request)
{
    li_slice name = request->parts[0];
    li_alias_spec spec = LI_ALIAS_SPEC_INIT;
    li_error err = LI_ERROR_INIT;
    li_alias_info info = { .size = sizeof info };
    li_status status;
    cJSON *body = lii_body_with(request, MEMBERS);

    if (!body)
        return;
    spec.name = request->parts[1];
    spec.revision_id = lii_body_text(body, "RevisionId");
    if (read_spec(request, body, &spec) == 0 &&
        check_name(request, spec.name, "name") == 0) {
        status = li_alias_update(request->engine, name.ptr, name.len, &spec, &info, &err);
        reply_alias(request, 200, status, &info, &err);
    }
    cJSON_Delete(body);
}

static void get_alias(lii_request *request)
{
    li_slice name = request->parts[0], alias = request->parts[1];
    li_error err = LI_ERROR_INIT;
    li_alias_info info = { .size = sizeof info };
    li_status status;

    if (check_name(request, request->parts[1], "name") != 0)
        return;
    status = li_alias_get(request->engine, name.ptr, name.len, alias.ptr, alias.len, &info, &err);
    reply_alias(request, 200, status, &info, &err);
}

static void delete_alias(lii_request *request)
{
    li_slice name = request->parts[0], alias = request->parts[1];
    li_error err = LI_ERROR_INIT;
    li_status status;

    if (check_name(request, request->parts[1], "name") != 0)
        return;
    status = li_alias_remove(request->engine, name.ptr, name.len, alias.ptr, alias.len, &err);
    lii_reply_result(request, 204, status, &err);
}

typedef struct listing {
    lii_json_writer w;
    size_t n, max;
    char version[1100], after[136], last[136];
    int more;
} listing;

static void list_one(void *user, const li_alias_info *info)
{
    listing *l = user;

    if (strcmp(info->name, l->after) <= 0 || (l->version[0] && strcmp(info->function_version, l->version) != 0 &&
                                              strcmp(info->additional_version, l->version) != 0))
        return;
    if (l->n == l->max) {
        l->more = 1;
        return;
    }
    l->n++;
    memcpy(l->last, info->name, sizeof l->last);
    write_alias(&l->w, info);
}

static void list_aliases(lii_request *request)
{
    li_slice name = request->parts[0];
    long max = lii_request_max_items(request, 10000);
    li_error err = LI_ERROR_INIT;
    char marker[160] = "";
    li_status status;
    listing l;

    if (max < 0)
        return;
    memset(&l, 0, sizeof l);
    if (lii_request_query(request, "Marker", marker, sizeof marker) < 0 || (marker[0] && strncmp(marker, "aliases/", 8) != 0) ||
        lii_request_query(request, "FunctionVersion", l.version, sizeof l.version) < 0) {
        lii_reply_error(request, 400, "InvalidParameterValueException", "User", "The Marker is not valid for this list.");
        return;
    }
    if (l.version[0] && check_version(request, l.version) != 0)
        return;
    l.max = (size_t)max;
    if (marker[0])
        snprintf(l.after, sizeof l.after, "%.135s", marker + 8);
    lii_reply_list(request, &l.w, "Aliases");
    status = li_alias_each(request->engine, name.ptr, name.len, list_one, &l, &err);
    lii_json_close(&l.w, ']');
    if (l.more) {
        snprintf(marker, sizeof marker, "aliases/%s", l.last);
        lii_json_member_string(&l.w, "NextMarker", marker, LI_Z);
    }
    lii_json_close(&l.w, '}');
    lii_reply_result(request, 200, status, &err);
}

const lii_route lii_alias_routes[] = {
    { "POST", "/2015-03-31/functions/{}/aliases", "CreateAlias", create_alias, LII_DOCUMENT, LII_OPEN },
    { "GET", "/2015-03-31/functions/{}/aliases", "ListAliases", list_aliases, LII_DOCUMENT, LII_OPEN },
    { "GET", "/2015-03-31/functions/{}/aliases/{}", "GetAlias", get_alias, LII_DOCUMENT, LII_OPEN },
    { "PUT", "/2015-03-31/functions/{}/aliases/{}", "UpdateAlias", update_alias, LII_DOCUMENT, LII_OPEN },
    { "DELETE", "/2015-03-31/functions/{}/aliases/{}", "DeleteAlias", delete_alias, LII_DOCUMENT, LII_OPEN },
    LII_ROUTES_END
};
