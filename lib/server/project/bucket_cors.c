/* bucket_cors.c - gives a bucket in the emulator the CORS rules of its template. services.c calls it. The ministack of
 * `lambdainvoke dev` lets other sites' pages use a bucket only as these rules allow. */
#include <stdio.h>
#include <string.h>

#include "base/buf.h"
#include "base/format/service_call.h"
#include "server/project/project.h"

/* The members of a rule in CloudFormation, and their elements in S3's XML. */
static const struct {
    const char *member;
    const char *element;
} cors_members[] = {
    { "Id", "ID" },
    { "AllowedOrigins", "AllowedOrigin" },
    { "AllowedMethods", "AllowedMethod" },
    { "AllowedHeaders", "AllowedHeader" },
    { "ExposedHeaders", "ExposeHeader" },
    { "MaxAge", "MaxAgeSeconds" },
};

/* Writes nothing unless the value is a string or a number. */
static void add_element(lii_buf *xml, const char *name, const cJSON *value)
{
    if (cJSON_IsNumber(value))
        lii_buf_addf(xml, "<%s>%d</%s>", name, value->valueint, name);
    if (!cJSON_IsString(value))
        return;
    lii_buf_addf(xml, "<%s>", name);
    for (const char *c = value->valuestring; *c; c++) {
        if (strchr("<>&", *c))
            lii_buf_addf(xml, "&#%d;", *c);
        else
            lii_buf_add_byte(xml, *c);
    }
    lii_buf_addf(xml, "</%s>", name);
}

static void add_rule(lii_buf *xml, const cJSON *rule)
{
    lii_buf_add_z(xml, "<CORSRule>");
    for (size_t i = 0; i < sizeof cors_members / sizeof cors_members[0]; i++) {
        const cJSON *value = cJSON_GetObjectItemCaseSensitive(rule, cors_members[i].member);
        const cJSON *each;

        add_element(xml, cors_members[i].element, value);
        cJSON_ArrayForEach(each, value)
            add_element(xml, cors_members[i].element, each);
    }
    lii_buf_add_z(xml, "</CORSRule>");
}

li_status bucket_cors_apply(const server_options *o, const char *input, li_error *err)
{
    cJSON *bucket = cJSON_Parse(input);
    const cJSON *configuration = cJSON_GetObjectItemCaseSensitive(bucket, "CorsConfiguration");
    const cJSON *rules = cJSON_GetObjectItemCaseSensitive(configuration, "CorsRules");
    const char *url = endpoints_find(o, "s3");
    const cJSON *rule;
    li_status status;
    char action[100];
    lii_buf xml;

    if (!bucket)
        return LI_E_NOMEM;
    lii_buf_init(&xml, &lii_malloc_allocator);
    lii_buf_add_z(&xml, "<CORSConfiguration " LII_S3_XMLNS ">");
    cJSON_ArrayForEach(rule, rules)
        add_rule(&xml, rule);
    lii_buf_add_z(&xml, "</CORSConfiguration>");
    status = lii_buf_add_byte(&xml, '\0');
    if (status == LI_OK) {
        int has_rules = cJSON_GetArraySize(rules) > 0;

        snprintf(action, sizeof action, "%s /%s?cors", has_rules ? "PUT" : "DELETE", member_text(bucket, "Bucket"));
        status = endpoints_ask(o, url, "s3", action, has_rules ? xml.data : "", NULL, err);
    }
    lii_buf_fini(&xml);
    cJSON_Delete(bucket);
    return status;
}
