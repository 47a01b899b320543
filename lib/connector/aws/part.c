/* part.c - connects an engine to AWS endpoints: it adds a finder of event sources, and a destination for each endpoint. */
#include <curl/curl.h>

#include "connector/aws/aws.h"

/* Of one engine. It ends with its destinations, of which `owner` is one: sources are gone then. */
typedef struct connection {
    lii_aws *client;
    lii_aws_endpoint *first;
} connection;

static li_status find(void *user, li_engine *engine, const li_source_wanted *wanted, li_source *source, li_error *err)
{
    const lii_aws_endpoint *endpoint = lii_aws_endpoint_of(((connection *)user)->first, wanted->arn);
    li_status status = LI_E_NOT_FOUND;
    lii_arn arn;

    (void)engine;
    if (!endpoint || lii_aws_arn_read(wanted->arn, strlen(wanted->arn), &arn) != 0)
        return LI_E_NOT_FOUND;
    if (lii_slice_is(arn.service, "sqs"))
        status = lii_sqs_source_make(endpoint, &arn, source);
    else if (lii_slice_is(arn.service, "kinesis") || lii_slice_is(arn.service, "dynamodb"))
        status = lii_shards_source_make(endpoint, wanted->arn, &arn, source);
    return status == LI_E_NOMEM ? lii_no_memory(err, "a source") : status;
}

static li_status refuse(void *self, const li_record *record, li_destination_done done, void *user, li_error *err)
{
    (void)self, (void)record, (void)done, (void)user, (void)err;
    return LI_E_NOTSUP;
}

static void connection_free(void *self)
{
    connection *p = self;

    lii_aws_stop(p->client);
    lii_aws_endpoints_free(p->first);
    lii_aws_free(p->client);
    lii_free(&lii_malloc_allocator, p);
}

static const li_destination_ops owner = { sizeof owner, 1, 0, "aws", refuse, connection_free };

static li_status add_destinations(li_engine *engine, const connection *p, li_error *err)
{
    li_status status = LI_OK;
    const lii_aws_endpoint *endpoint;
    li_destination d;

    for (endpoint = p->first; status == LI_OK && endpoint; endpoint = endpoint->next) {
        d.ops = lii_aws_destination_of(endpoint);
        d.self = (void *)(uintptr_t)endpoint;
        if (d.ops)
            status = li_destination_add(engine, endpoint->target, LI_Z, &d, err);
    }
    return status;
}

static li_status connect_to(li_engine *engine, const li_endpoint *endpoints, size_t n, li_error *err)
{
    connection *p = lii_calloc(&lii_malloc_allocator, 1, sizeof *p);
    li_source_finder finder = { sizeof finder, find, p, NULL };
    li_destination d = { &owner, p };
    li_status status = LI_OK;
    size_t i;

    if (p)
        p->client = lii_aws_new(&lii_malloc_allocator);
    if (!p || !p->client) {
        lii_free(&lii_malloc_allocator, p);
        return lii_no_memory(err, "a client of AWS services");
    }
    for (i = 0; status == LI_OK && i < n; i++) {
        status = lii_aws_endpoint_add(p->client, &p->first, &endpoints[i], err);
        if (status == LI_OK)
            p->first->engine = engine;
    }
    if (status != LI_OK) {
        connection_free(p);
        return status;
    }
    status = li_destination_add(engine, "aws:client", LI_Z, &d, err);
    if (status == LI_OK)
        status = add_destinations(engine, p, err);
    return status == LI_OK ? li_source_finder_add(engine, &finder, err) : status;
}

const li_part *li_part_aws(void)
{
    static const li_part part = { sizeof part, 1, 0, "aws", "libcurl " LIBCURL_VERSION, NULL, 0, "sqs kinesis dynamodb sns events s3", connect_to, lii_aws_ask };

    return &part;
}
