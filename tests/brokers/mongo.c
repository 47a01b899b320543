/* mongo.c - DocumentDB for `make check-brokers`: one collection, in order, with its places in the engine's store. */
#include <stdio.h>
#include <stdlib.h>

#include "brokers/brokers.h"
#include "support/mongod.h"

enum { AT_ONCE = 500 };

static int send_some(mongoc_collection_t *orders, int from, int to)
{
    const bson_t *documents[AT_ONCE];
    bson_error_t error = { 0 };
    int i, failed;
    char text[16];

    for (i = from; i < to; i++) {
        snprintf(text, sizeof text, "%06d", i);
        documents[i - from] = BCON_NEW("_id", BCON_INT32(i), "number", BCON_UTF8(text));
    }
    failed = !mongoc_collection_insert_many(orders, documents, (size_t)(to - from), NULL, NULL, &error);
    if (failed)
        fprintf(stderr, "life: %s\n", error.message);
    for (i = from; i < to; i++)
        bson_destroy((bson_t *)(uintptr_t)documents[i - from]);
    return failed;
}

static int send_documents(int first, int end)
{
    mongoc_collection_t *orders;
    const char *port = getenv("MONGODB_PORT");
    mongod there = { .port = port ? atoi(port) : 0 };
    int i, failed = 0;

    snprintf(there.uri, sizeof there.uri, "%s", getenv("MONGODB_URI"));
    mongod_connect(&there);
    if (port) /* LI_MONGODB_URI has no port here, and is initiated already */
        failed = first == 0 ? !mongod_begin(&there) : !mongod_wait_for_primary(&there);
    orders = mongoc_client_get_collection(there.client, "shop", "orders");
    for (i = first; i < end && !failed; i += AT_ONCE)
        failed = send_some(orders, i, i + AT_ONCE < end ? i + AT_ONCE : end);
    mongoc_collection_destroy(orders);
    mongod_leave(&there);
    return failed;
}

static int connect_cluster(li_engine *engine, li_error *err)
{
    li_endpoint place = { .size = sizeof place,
                          .service = li_z("docdb"),
                          .target = li_z("arn:aws:rds:"),
                          .uri = li_z(getenv("MONGODB_URI")) };

    return li_engine_connect(engine, li_part_mongo(), &place, 1, err) != LI_OK;
}

static int map_stream(li_mapping_spec *spec, li_error *err)
{
    (void)err;
    spec->source_arn = li_z("arn:aws:rds:us-east-1:000000000000:cluster:shop#shop.orders");
    spec->properties =
        li_z("{\"DocumentDBEventSourceConfig\":{\"DatabaseName\":\"shop\",\"CollectionName\":\"orders\"}}");
    spec->position = LI_POSITION_TRIM_HORIZON;
    return 0;
}

const broker_kind broker_mongodb = {
    .name = "mongodb", .member = "number", .send = send_documents, .source = map_stream, .connect = connect_cluster
};
