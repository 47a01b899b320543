/* endpoints.c - handles --endpoint NAME=URI, which says where a service such as SQS or Kafka is, --emulator and --aws.
 * The engine is connected to these services here, and project/ calls them to create a template's resources. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "server/common/common.h"

enum { TARGET = 600 };

static li_slice measured(const char *text)
{
    return (li_slice){ text, strlen(text) };
}

/* 1: the word is one of the list, which has blanks between. */
static int is_word(const char *list, li_slice word)
{
    for (; list && list[0]; list += strcspn(list, " "), list += strspn(list, " "))
        if (strcspn(list, " ") == word.len && strncmp(list, word.ptr, word.len) == 0)
            return 1;
    return 0;
}

/* NAME is a service, which stands for all its ARNs, or an ARN, whose third word is the service. */
static void read_name(const li_engine *engine, const char *text, char target[TARGET], li_endpoint *e)
{
    size_t len = strcspn(text, "=");
    size_t before;

    e->size = sizeof *e;
    e->uri = measured(text + len + 1);
    e->service = e->target = (li_slice){ text, len };
    if (strncmp(text, "arn:", 4) != 0) {
        snprintf(target, TARGET, "arn:%s:%.*s:", li_engine_get_partition(engine), (int)len, text);
        e->target = measured(target);
        return;
    }
    before = 4 + strcspn(text + 4, ":=") + 1;
    if (before < len)
        e->service = (li_slice){ text + before, strcspn(text + before, ":=") };
}

static void refuse_all(const li_part *const *parts, size_t n_parts, li_slice service, li_error *err)
{
    char known[300] = "";
    int service_len = service.len < 80 ? (int)service.len : 80;
    size_t i;

    for (i = 0; i < n_parts; i++)
        if (parts[i]->services)
            snprintf(known + strlen(known), sizeof known - strlen(known), " %s", parts[i]->services);
    snprintf(err->text, sizeof err->text,
             "--endpoint: no connector is installed for the service \"%.*s\"; available services:%.100s", service_len,
             service.ptr, known[0] ? known : " none");
}

/* A service that only functions call: they get its address. */
static int is_for_functions(const server_options *o, const char *text)
{
    return (o->template || o->allow_code) && strncmp(text, "arn:", 4) != 0 &&
           strncmp(strchr(text, '=') + 1, "http", 4) == 0;
}

/* AWS keys go only to the AWS connector, which signs with them. Brokers have logins of their own. */
static li_status connect_part(const server_options *o, li_engine *engine, const li_part *part, li_endpoint *endpoints,
                              size_t n, li_error *err)
{
    li_aws_options aws = LI_AWS_OPTIONS_INIT;

    aws.credentials_file = o->endpoint_keys;
    aws.is_real = o->is_real_aws;
    if (strcmp(part->name, "aws") == 0) {
        if (n == 0 && !o->is_real_aws && !o->endpoint_keys)
            return LI_OK;
        return parts_connect_aws(engine, endpoints, n, &aws, err);
    }
    if (o->is_real_aws && strcmp(part->name, "kafka") == 0) /* MSK tells the brokers of every other cluster */
        endpoints[n++] = (li_endpoint){ .size = sizeof *endpoints,
                                        .service = measured("kafka"),
                                        .target = measured("arn:"),
                                        .uri = measured("kafka://*") };
    if (n > 0)
        return li_engine_connect(engine, part, endpoints, n, err);
    return LI_OK;
}

static int has_part(const li_part *const *parts, size_t n_parts, const char *name)
{
    while (n_parts > 0 && strcmp(parts[n_parts - 1]->name, name) != 0)
        n_parts--;
    return n_parts > 0;
}

/* The AWS connector comes before those of brokers in parts, as it must, because it supplies their secrets. */
li_status endpoints_connect(const server_options *o, li_engine *engine, const li_part *const *parts, size_t n_parts,
                            li_error *err)
{
    li_endpoint endpoints[MAX_ENDPOINTS], its[MAX_ENDPOINTS + 1];
    char targets[MAX_ENDPOINTS][TARGET];
    credentials keys;
    const char *why = o->endpoint_keys ? credentials_choose(o->endpoint_keys, &keys) : NULL;
    int is_known[MAX_ENDPOINTS] = { 0 };
    int i;
    li_status status = LI_OK;
    size_t k, n;

    if (why) {
        snprintf(err->text, sizeof err->text, "--endpoint-keys %.120s: %s", o->endpoint_keys, why);
        return LI_E_INVALID;
    }
    if (o->is_real_aws && !has_part(parts, n_parts, "aws")) {
        snprintf(err->text, sizeof err->text, "--aws needs the library liblambdainvoke-aws, which is not installed");
        return LI_E_NOTSUP;
    }
    memset(endpoints, 0, sizeof endpoints);
    for (i = 0; i < o->n_endpoints; i++)
        read_name(engine, o->endpoints[i], targets[i], &endpoints[i]);
    for (k = 0; status == LI_OK && k < n_parts; k++) {
        n = 0;
        for (i = 0; i < o->n_endpoints; i++)
            if (is_word(parts[k]->services, endpoints[i].service)) {
                its[n++] = endpoints[i];
                is_known[i] = 1;
            }
        status = connect_part(o, engine, parts[k], its, n, err);
    }
    for (i = 0; status == LI_OK && i < o->n_endpoints; i++)
        if (!is_known[i] && !is_for_functions(o, o->endpoints[i])) {
            refuse_all(parts, n_parts, endpoints[i].service, err);
            status = LI_E_NOTSUP;
        }
    for (i = 0; status != LI_OK && i < o->n_endpoints; i++) /* without NAME=, a part of the URI is taken for the name */
        li_uri_redact(err->text, sizeof err->text, o->endpoints[i], LI_Z);
    return status;
}

const char *endpoints_find(const server_options *o, const char *service)
{
    size_t len = strlen(service);
    int i;

    for (i = 0; i < o->n_endpoints; i++)
        if (strncmp(o->endpoints[i], service, len) == 0 && o->endpoints[i][len] == '=')
            return o->endpoints[i] + len + 1;
    if (is_word("lambda execute-api sqs sns events kinesis", measured(service)))
        return NULL;
    return o->emulator;
}

static size_t length_without_slash(const char *url)
{
    size_t len = strlen(url);

    return len > 0 && url[len - 1] == '/' ? len - 1 : len;
}

int endpoints_is_emulator(const server_options *o, const char *uri)
{
    if (!uri || !o->emulator || length_without_slash(uri) != length_without_slash(o->emulator))
        return 0;
    return strncmp(uri, o->emulator, length_without_slash(uri)) == 0;
}

int endpoints_is_aws(const char *uri)
{
    static const char *const domains[] = {
        ".amazonaws.com", ".amazonaws.com.cn", ".amazonaws.eu",   ".amazonwebservices.com.cn", ".aws",
        ".c2s.ic.gov",    ".sc2s.sgov.gov",    ".cloud.adc-e.uk", ".csp.hci.ic.gov",           NULL
    };
    const char *scheme_end = strstr(uri, "://");
    const char *host = scheme_end ? scheme_end + 3 : uri;
    size_t len = strcspn(host, ":/");
    size_t i;

    if (len > 0 && host[len - 1] == '.')
        len--;
    for (i = 0; domains[i]; i++) {
        size_t n = strlen(domains[i]);

        if (len >= n && strncasecmp(host + len - n, domains[i], n) == 0)
            return 1;
    }
    return 0;
}

static li_status take_answer(void *self, const char *data, size_t len)
{
    char **answer = self;

    free(*answer);
    *answer = strndup(data, len);
    if (*answer)
        return LI_OK;
    return LI_E_NOMEM;
}

li_status endpoints_ask(const server_options *o, const char *uri, const char *service, const char *action,
                        const char *body, char **answer, li_error *err)
{
    li_endpoint e = {
        .size = sizeof e, .service = measured(service), .target = measured(service), .uri = measured(uri ? uri : "")
    };
    li_writer writer = { take_answer, answer };
    const li_part *parts[8];
    size_t n = parts_list(o, parts);
    size_t k = 0;
    credentials keys = { "", "", "" };

    if (answer)
        *answer = NULL;
    while (k < n && !parts[k]->ask)
        k++;
    if (!uri || k == n)
        return LI_E_NOTSUP;
    if (o->endpoint_keys) /* it was checked at the start */
        credentials_choose(o->endpoint_keys, &keys);
    e.key = measured(keys.id);
    e.secret = measured(keys.secret);
    e.token = measured(keys.token);
    return parts[k]->ask(&e, li_z(o->region), li_z(action), li_z(body), answer ? &writer : NULL, err);
}
