/* key_sql.h - the texts of key_sql.c, order_sql.c and tenant_sql.c, which tables.c runs. */
#ifndef LII_STORAGE_POSTGRES_KEY_SQL_H
#define LII_STORAGE_POSTGRES_KEY_SQL_H

/* A role that may only call submit() needs no further grants for such a trigger. The planner's statistics know nothing
 * of a transaction's own rows, so it would read all of them for each. */
#define LII_PG_AS_OWNER \
    "SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET enable_seqscan = off SET enable_bitmapscan = off SET jit = off"

extern const char lii_pg_sql_submit[];
extern const char lii_pg_sql_submit_unique[];
extern const char lii_pg_sql_submit_replacing[];
extern const char lii_pg_sql_name_domain[];
extern const char lii_pg_sql_submit_ordered[];
extern const char lii_pg_sql_successors[];
extern const char lii_pg_sql_put_unique[];
extern const char lii_pg_sql_before_key[];
extern const char lii_pg_sql_key_at_commit[];
extern const char lii_pg_sql_commit_trigger[];
extern const char lii_pg_sql_insert_trigger[];

extern const char lii_pg_sql_order_tables[];
extern const char lii_pg_sql_leave_order[];

extern const char lii_pg_sql_create_lanes[];
extern const char lii_pg_sql_begin_submit[];
extern const char lii_pg_sql_end_submit[];
extern const char lii_pg_sql_submit_triggers[];

#endif
