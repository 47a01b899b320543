/* postgres.h - keep accepted events and settings in a PostgreSQL database, for one host or many. This is the part
 * liblambdainvoke-postgres.
 *
 * Start the same host several times with the same URI: each accepts events, each runs them, and what one accepted the others finish
 * when it dies. An accepted event is as safe as a row of that database. Handlers run at least once. The tables are made at the
 * first start; lambdainvoke-cluster(7) shows how a cluster is set up.
 *
 * A queue has four connections. Hosts with threads give a sign of life; one that is driven by its embedder does so when it is called. */
#ifndef LAMBDAINVOKE_POSTGRES_H
#define LAMBDAINVOKE_POSTGRES_H

#include <lambdainvoke/part.h>

#ifdef __cplusplus
extern "C" {
#endif

/* The part, for li_part_open: "postgresql://[USER@]HOST[:PORT][,…]/DATABASE[?name=value&…]", where libpq's options are known, and
 *   schema  of the tables; default lambdainvoke
 *   name    of this host, which no other living one may have; default: one that nobody has
 *   ttl     milliseconds without a sign of life, after which a host counts as gone; default 5000, the same for all hosts
 * A password is better kept in PGPASSFILE or a service file than in a URI. Since 0.2. */
LI_API const li_part *li_part_postgres(void);

/* The SQL that makes the tables, for a role that the host itself does not have.
 *   schema  its name; schema_len may be LI_Z; NULL: lambdainvoke
 *   write   called with pieces of the text; other than LI_OK ends it with that status
 * Errors: LI_E_INVALID schema; LI_E_NOMEM. Threads: any. Since 0.2. */
LI_API li_status li_postgres_schema(const char *schema, size_t schema_len,
                                    li_status (*write)(void *user, const char *text, size_t text_len), void *user, li_error *err);

/* 1: another host has changed settings since this store was opened. An engine of its own, made now, has them; lambdainvoked lets one
 * take over. store: as the part gave it, while it is open; another's gives 0. Threads: any. Since 0.2. */
LI_API int32_t li_postgres_is_changed(const li_store *store);

/* The hosts that share a database: {"Hosts":[{"Name","Place","Started","State","Running":{"FUNCTION":EVENTS}}],"OldestSnapshot":{"Pid",
 * "Application","User","Seconds"}}. A host is alive, leaving, or gone since at most a minute; Running is as old as its last sign of
 * life. OldestSnapshot is the session whose transaction keeps ended events from being cleaned away, or null.
 *   store  as the part gave it, while it is open
 *   write  called with pieces of the text; other than LI_OK ends it with that status
 * Errors: LI_E_INVALID another's store; LI_E_IO, LI_E_UNKNOWN the database does not answer. Threads: any; waits for half a ttl at most
 * where there is a connection. Since 0.2. */
LI_API li_status li_postgres_cluster(const li_store *store, li_status (*write)(void *user, const char *text, size_t text_len), void *user,
                                     li_error *err);

/* Tell the other hosts that this one ends soon. store: as above; another's does nothing. Threads: any. Since 0.2. */
LI_API void li_postgres_leave(const li_store *store);

/* How this host gets along with its database, as lines for Prometheus. Does not ask the database. The rest is as above. Errors:
 * LI_E_INVALID, LI_E_NOMEM. Since 0.2. */
LI_API li_status li_postgres_metrics(const li_store *store, li_status (*write)(void *user, const char *text, size_t text_len), void *user);

/* Count on from where another store of the same process stands, whose place this one takes, as li_metrics_continue does. Since 0.2. */
LI_API void li_postgres_continue(const li_store *store, const li_store *before);

/* Read out what a database holds, as li_sqlite_export does: {"event":{…}} and {"setting":{…}} a line, also while hosts work on it.
 *   uri    as for the part; uri_len may be LI_Z
 *   write  called with pieces of the text; other than LI_OK ends the export with that status
 * Errors: LI_E_NOT_FOUND no queue is there; LI_E_IO, LI_E_DENIED, LI_E_INVALID, LI_E_NOMEM. Threads: any. Since 0.2. */
LI_API li_status li_postgres_export(const char *uri, size_t uri_len,
                                    li_status (*write)(void *user, const char *text, size_t text_len), void *user, li_error *err);

#ifdef __cplusplus
}
#endif
#endif
