/* postgres.h - store events and configuration in a PostgreSQL database that one or many servers share. This is the
 * optional library liblambdainvoke-postgres.
 *
 * Start several servers with the same URI. Each of them accepts and runs events, and if one dies, the others finish its
 * events. An accepted event is as durable as any row of that database. Handlers run at least once. The first server
 * creates the tables. lambdainvoke-cluster(7) describes the setup.
 *
 * An engine that only sends uses up to four connections, and one that runs events up to seven. Each opens up to two more
 * for a moment. On a real clock, the queue has two threads of its own for the engine's whole life, even if the engine
 * has no workers. They send heartbeats and notice the events and settings of other processes. They may call the
 * allocator, the logger and the journal's listener, but run no handler. On a virtual clock there are no threads, and
 * the engine sends heartbeats when it is stepped. An idle engine that only sends does not poll the database.
 *
 * A virtual clock is compared with the database's clock once, when the engine is created. A difference between a second
 * and a day counts as an error of the host's clock, and shifts the times of stored events. A simulation that restarts
 * its engine should therefore stay more than a day away from the real date.
 *
 * Due events are found through an index, so events that are due later do not slow them down. Three things take time in
 * proportion to all waiting events. li_engine_new reads the header of each. An engine on a real clock counts them
 * for at most 2 % of the time, on a separate connection if there are more than 10,000. It vacuums the table after every
 * 100,000 events that it has added or removed.
 *
 * Tenants and order keys (jobs.h) need schema version 10. A process of release 0.9 may share such a database until the first
 * event with either is sent. That send fails with LI_E_STATE while such a process is alive. Otherwise it locks out release 0.9
 * for good. The SQL function submit() does the same, with SQLSTATE 55000.
 *
 * A process keeps only the tenants in memory that its engine is using. The database deletes a tenant's row when the tenant has
 * no event and the row is a week old. One poll looks at up to 2,000 lanes, and at the newest events. If more tenants than that
 * have due events, a process may notice a delayed event of another process some seconds late.
 *
 * Events with one order key start in the order of their commits. Two commits that overlap in time may count in either order. */
#ifndef LAMBDAINVOKE_POSTGRES_H
#define LAMBDAINVOKE_POSTGRES_H

#include <lambdainvoke/part.h>

#ifdef __cplusplus
extern "C" {
#endif

/* Get this library's description, for li_part_open. The URI is
 * "postgresql://[USER@]HOST[:PORT][,…]/DATABASE[?name=value&…]". It accepts the options of libpq, and these:
 *   schema  the schema of the tables (default: lambdainvoke)
 *   name    the name of this server, which must differ from those of all running servers (default: a unique name)
 *   ttl     the milliseconds without a heartbeat after which a server counts as dead; use the same value on all servers
 *           (default: 5000)
 * Keep the password in PGPASSFILE or a service file, not in the URI. */
LI_API const li_part *li_part_postgres(void);

/* Get the SQL that creates or upgrades the tables. An administrator runs it if the server's role may not do so.
 * A server does not start on older tables that it cannot upgrade.
 *   schema  the name of the schema, or NULL for lambdainvoke; schema_len may be LI_Z
 *   write   called with each chunk of the text; any status other than LI_OK stops the output and is returned
 * Errors: LI_E_INVALID the name is invalid; LI_E_NOMEM. Threads: any. */
LI_API li_status li_postgres_schema(const char *schema, size_t schema_len,
                                    li_status (*write)(void *user, const char *text, size_t text_len), void *user,
                                    li_error *err);

/* List the servers that share the database:
 * {"Hosts":[{"Name","Place","Started","State","Running":{"FUNCTION":EVENTS}}],"OldestSnapshot":{"Pid",
 * "Application","User","Seconds"}}. State is alive, leaving or gone, and a server that is gone is listed for one
 * minute. Running is the count at the server's last heartbeat. OldestSnapshot is the session whose transaction keeps
 * VACUUM from removing finished events, or null.
 *   store  an open store of this library
 *   write  called with each chunk of the text; any status other than LI_OK stops the output and is returned
 * Errors: LI_E_INVALID another kind of store; LI_E_IO or LI_E_UNKNOWN the database does not respond. Threads: any; once
 *         connected, it waits for at most half of ttl. */
LI_API li_status li_postgres_cluster(const li_store *store,
                                     li_status (*write)(void *user, const char *text, size_t text_len), void *user,
                                     li_error *err);

/* Announce to the other servers that this one is shutting down. It does nothing for another kind of store. Threads:
 * any. */
LI_API void li_postgres_leave(const li_store *store);

/* Get the metrics of this server's database connections in the Prometheus text format, without querying the database.
 * The arguments are those of li_postgres_cluster. Errors: LI_E_INVALID, LI_E_NOMEM. */
LI_API li_status li_postgres_metrics(const li_store *store,
                                     li_status (*write)(void *user, const char *text, size_t text_len), void *user);

/* Move the counters from a store of this process that is being replaced, as li_metrics_continue does for
 * engines. */
LI_API void li_postgres_continue(const li_store *store, const li_store *before);

/* Export the contents of a database in the format of li_sqlite_export: one {"event":{…}} or {"setting":{…}} for each
 * line. Servers may keep running meanwhile.
 *   uri    as for li_part_postgres; uri_len may be LI_Z
 *   write  called with each chunk of the text; any status other than LI_OK stops the export and is returned
 * Errors: LI_E_NOT_FOUND the database has no queue; LI_E_IO, LI_E_DENIED, LI_E_INVALID, LI_E_NOMEM. Threads: any. */
LI_API li_status li_postgres_export(const char *uri, size_t uri_len,
                                    li_status (*write)(void *user, const char *text, size_t text_len), void *user,
                                    li_error *err);

#ifdef __cplusplus
}
#endif
#endif
