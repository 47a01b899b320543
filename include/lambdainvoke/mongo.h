/* mongo.h - use change streams of Amazon DocumentDB or a MongoDB replica set as event sources. This is the optional
 * library liblambdainvoke-mongo.
 *
 * A mapping receives the changes of a collection or a database in order, one batch at a time. A failed batch is retried
 * until it succeeds. The resume token is saved in the engine's store. If the server no longer has the changes after
 * that token, the mapping is disabled, and its state gives the reason. If change streams are not enabled yet, the
 * mapping says so and keeps trying.
 *
 * A mapping that starts at LI_POSITION_LATEST needs li_engine_options.store, because each restart would skip changes. To
 * accept that, pass a store of li_store_memory_new. LI_POSITION_TRIM_HORIZON needs the action find on local.oplog.rs once
 * the oplog has wrapped. Without it, the mapping says so and keeps trying.
 *
 * The server may scan the oplog for long before it finds a change. After socketTimeoutMS (default: 10 seconds), the
 * mapping doubles that timeout while the server answers a ping, up to an hour. Freeing the engine waits for such a scan.
 *
 * Invalid UTF-8 in a name or a string reaches the function as U+FFFD. A change is skipped if it is larger than 6 MB as
 * JSON, or has no JSON form. Both are logged with the document's key. To skip an event of more than 16 MB, the server
 * must have $bsonSize (MongoDB 4.4); otherwise the mapping shows the server's error.
 *
 * Name the server with li_engine_connect. A mapping then has the cluster's ARN as its source_arn, and names the
 * database in its properties:
 * {"DocumentDBEventSourceConfig":{"DatabaseName":"shop","CollectionName":"orders","FullDocument":"UpdateLookup"}}.
 * CollectionName and FullDocument are optional.
 *
 * The calls of libmongoc block, so each server that has mappings gets one thread. This library turns off libmongoc's
 * messages on stderr when it is first used. The warnings of that thread go to the engine's log instead. To receive all
 * messages yourself, call mongoc_log_set_handler afterwards. */
#ifndef LAMBDAINVOKE_MONGO_H
#define LAMBDAINVOKE_MONGO_H

#include <lambdainvoke/part.h>

#ifdef __cplusplus
extern "C" {
#endif

/* Get this library's description, for li_engine_connect. It provides the services "docdb" and "rds", because the ARNs
 * of DocumentDB clusters name rds. An endpoint is a MongoDB connection string; for TLS, add tls=true&tlsCAFile=FILE. If
 * it has no user, the endpoint's key and secret are the user name and password.
 *
 * With the parameter loginfile=FILE, the login is read from a file, which has one line USER:PASSWORD or the JSON of a
 * secret. If the endpoint has no login, the engine's access provider (sources.h) fetches the mapping's BASIC_AUTH
 * secret. Both are read again after a failed login.
 *
 * Static. Threads: any; pure. Spec: ESM-160..164, 320, 321. */
LI_API const li_part *li_part_mongo(void);

#ifdef __cplusplus
}
#endif
#endif
