/* mongo.h - let mappings read change streams of Amazon DocumentDB, and of MongoDB replica sets. This is the part liblambdainvoke-mongo.
 *
 * A mapping gets batches of changes of a collection or a database, one at a time and in order. A batch that fails is tried again until it
 * succeeds. How far a mapping has come is in the engine's store: it goes on there, as long as the server still has what comes next. When it
 * does not, the mapping is disabled with that reason.
 *
 * The part's connect is told where the server is. A mapping then has the cluster's ARN as its source_arn, and says the database in its
 * properties: {"DocumentDBEventSourceConfig":{"DatabaseName":"shop","CollectionName":"orders","FullDocument":"UpdateLookup"}}. The last two
 * may be left out.
 *
 * libmongoc waits for its server, so there is a thread for each server that has mappings; none for each mapping. libmongoc writes messages
 * to stderr unless it is told otherwise: this part turns them off when it is used first; mongoc_log_set_handler after that sets your own. */
#ifndef LAMBDAINVOKE_MONGO_H
#define LAMBDAINVOKE_MONGO_H

#include <lambdainvoke/part.h>

#ifdef __cplusplus
extern "C" {
#endif

/* The part, for places of the services "docdb" and "rds": clusters of DocumentDB have ARNs of rds. A place is a connection string of MongoDB,
 * with options for TLS (tls=true&tlsCAFile=FILE). Without a user in it the endpoint's key and secret are user and password.
 * Static. Threads: any; pure. Spec: ESM-160..164, 320, 321. Since 0.2. */
LI_API const li_part *li_part_mongo(void);

#ifdef __cplusplus
}
#endif
#endif
