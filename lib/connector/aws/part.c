/* part.c - connects an engine to AWS endpoints: it adds a finder of event sources, a destination for each endpoint, and
 * the access provider. */
#include <curl/curl.h>
#include <stdio.h>

#include "base/empty_methods.h"
#include "base/options.h"
#include "connector/aws/credentials.h"

static const char services[] = "sqs kinesis dynamodb sns events s3 secretsmanager";

static li_status find(void *user, li_engine *engine, const li_source_wanted *wanted, li_source *source, li_error *err)
{
    const lii_aws_endpoint *endpoint = lii_aws_endpoint_of(((lii_aws_connection *)user)->first, wanted->arn);
    char region[LII_AWS_REGION], url[LII_AWS_URL], why[LII_AWS_MESSAGE];
    li_status status;
    lii_arn arn;

    (void)engine;
    if (!endpoint || lii_aws_arn_read(wanted->arn, strlen(wanted->arn), &arn) != 0 ||
        lii_word_place("sqs kinesis dynamodb", ' ', arn.service) < 0)
        return LI_E_NOT_FOUND;
    snprintf(region, sizeof region, "%.*s", LII_TEXT(arn.region));
    if (!lii_aws_base_url(endpoint, region, url, why))
        return lii_error(err, LI_E_INVALID, LI_DETAIL_MAPPING_SOURCE, wanted->arn, "Invalid EventSourceArn: %s", why);
    if (lii_slice_is(arn.service, "sqs"))
        status = lii_sqs_source_make(endpoint, &arn, source);
    else
        status = lii_shards_source_make(endpoint, wanted->arn, &arn, source);
    if (status == LI_E_NOMEM)
        return lii_no_memory(err, "a source");
    return status;
}

void lii_aws_connection_free(void *self)
{
    lii_aws_connection *p = self;

    if (p->keys)
        lii_aws_keys_stop(p->keys);
    lii_aws_stop(p->client);
    if (p->keys)
        lii_aws_keys_free(p->keys);
    lii_aws_endpoints_free(p->first);
    lii_aws_free(p->client);
    lii_free(&lii_malloc_allocator, p);
}

static const li_destination_ops owner = { sizeof owner, 1, 0, "aws", lii_put_nothing, lii_aws_connection_free };

/* If several endpoints have the same target, only the one that sources use becomes a destination. */
static li_status add_destinations(li_engine *engine, const lii_aws_connection *p, li_error *err)
{
    li_status status = LI_OK;
    const lii_aws_endpoint *endpoint;
    li_destination d;

    for (endpoint = p->first; status == LI_OK && endpoint; endpoint = endpoint->next) {
        d.ops = lii_aws_destination_of(endpoint);
        d.self = (void *)(uintptr_t)endpoint;
        if (d.ops && (!endpoint->target[0] || lii_aws_endpoint_of(p->first, endpoint->target) == endpoint))
            status = li_destination_add(engine, endpoint->target, LI_Z, &d, err);
    }
    return status;
}

/* An application's own provider takes precedence. */
static li_status set_provider(li_engine *engine, lii_aws_connection *p, li_error *err)
{
    li_access_provider provider = { sizeof provider, lii_aws_lookup_has, lii_aws_lookup_get, p };
    const lii_aws_endpoint *endpoint = p->first;

    while (endpoint && strcmp(endpoint->service, "secretsmanager") != 0 && strcmp(endpoint->service, "s3") != 0)
        endpoint = endpoint->next;
    if ((!endpoint && !p->keys) || li_access_provider_get(engine))
        return LI_OK;
    return li_access_provider_set(engine, &provider, err);
}

/* With a key from elsewhere, the profile need not be in the shared files. */
static li_status use_aws_config(lii_aws_connection *p, const li_engine *engine, const li_aws_options *o, li_error *err)
{
    int uses_chain = !o->get_credentials && !o->credentials_file;
    char ca_file[LII_PATH_SIZE];
    lii_aws_config config;
    int is_valid = lii_aws_config_load(&config) && (!uses_chain || lii_aws_check_chain(&config));
    li_status status;

    if (is_valid && lii_aws_config_check_supported(&config, engine) && lii_aws_config_ca_file(&config, ca_file))
        status = lii_aws_configure(p->client, ca_file, 1, err);
    else
        status = lii_error(err, LI_E_INVALID, LI_DETAIL_NONE, NULL, "%s", config.why);
    if (status == LI_OK)
        status = lii_aws_endpoints_derive(p->client, engine, &config, &p->first, err);
    lii_aws_config_end(&config);
    return status;
}

/* Later endpoints take precedence, so the derived ones come first. */
static li_status fill(lii_aws_connection *p, li_engine *engine, const li_endpoint *endpoints, size_t n,
                      const li_aws_options *o, li_error *err)
{
    lii_aws_endpoint *endpoint;
    li_status status;
    size_t i;

    if (o->is_real)
        status = use_aws_config(p, engine, o, err);
    else
        status = lii_aws_configure(p->client, lii_aws_getenv("AWS_CA_BUNDLE"), 0, err);
    for (i = 0; status == LI_OK && i < n; i++)
        status = lii_aws_endpoint_add(p->client, &p->first, &endpoints[i], err);
    for (endpoint = p->first; endpoint; endpoint = endpoint->next)
        endpoint->engine = engine;
    if (status == LI_OK && o->is_real && !lii_aws_start(p->client))
        status = lii_no_memory(err, "a thread");
    if (status == LI_OK)
        status = lii_aws_keys_new(p->client, engine, o, &p->keys, err);
    lii_aws_use_keys(p->client, p->keys);
    return status;
}

li_status lii_aws_connection_new(li_engine *engine, const li_endpoint *endpoints, size_t n,
                                 const li_aws_options *options, lii_aws_connection **connection, li_error *err)
{
    lii_aws_connection *p = lii_calloc(&lii_malloc_allocator, 1, sizeof *p);
    li_status status;

    if (p)
        p->client = lii_aws_new(&lii_malloc_allocator);
    if (!p || !p->client) {
        lii_free(&lii_malloc_allocator, p);
        return lii_no_memory(err, "a client of AWS services");
    }
    status = fill(p, engine, endpoints, n, options, err);
    if (status != LI_OK) {
        lii_aws_connection_free(p);
        return status;
    }
    *connection = p;
    return LI_OK;
}

li_status li_aws_options_init(li_aws_options *options, size_t size)
{
    static const li_aws_options defaults = LI_AWS_OPTIONS_INIT;

    return lii_options_init(options, size, &defaults, sizeof defaults);
}

li_status li_aws_connect(li_engine *engine, const li_endpoint *endpoints, size_t n, const li_aws_options *options,
                         li_error *err)
{
    li_aws_options o = LI_AWS_OPTIONS_INIT;
    li_source_finder finder = { sizeof finder, find, NULL, NULL };
    li_destination d = { &owner, NULL };
    lii_aws_connection *p = NULL;
    li_status status;
    size_t i;

    if (!engine || (n > 0 && !endpoints))
        return lii_is_null(err, !engine ? "engine" : "endpoints");
    status = lii_options_read(&o, sizeof o, options, "li_aws_options", err);
    for (i = 0; status == LI_OK && i < n; i++)
        if (lii_word_place(services, ' ', lii_measured(endpoints[i].service)) < 0)
            status = lii_error(err, LI_E_NOTSUP, LI_DETAIL_NONE, "service",
                               "the library \"aws\" has no client for the service \"%.*s\"; it has: %s",
                               LII_TEXT(lii_measured(endpoints[i].service)), services);
    if (status != LI_OK)
        return status;
    status = lii_aws_connection_new(engine, endpoints, n, &o, &p, err);
    if (!p)
        return status;
    finder.user = d.self = p;
    status = li_destination_add(engine, "aws:client", LI_Z, &d, err);
    if (status == LI_OK)
        status = add_destinations(engine, p, err);
    if (status == LI_OK)
        status = set_provider(engine, p, err);
    if (status != LI_OK)
        return status;
    return li_source_finder_add(engine, &finder, err);
}

static li_status connect_to(li_engine *engine, const li_endpoint *endpoints, size_t n, li_error *err)
{
    return li_aws_connect(engine, endpoints, n, NULL, err);
}

const li_part *li_part_aws(void)
{
    static const li_part part = { sizeof part, 1,          0,           "aws", "libcurl " LIBCURL_VERSION, NULL, 0,
                                  services,    connect_to, lii_aws_ask, NULL,  lii_sqs_consumer_open };

    return &part;
}
