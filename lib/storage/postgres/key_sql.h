/* key_sql.h - the texts of key_sql.c, which tables.c runs. */
#ifndef LII_STORAGE_POSTGRES_KEY_SQL_H
#define LII_STORAGE_POSTGRES_KEY_SQL_H

extern const char lii_pg_sql_submit[];
extern const char lii_pg_sql_submit_unique[];
extern const char lii_pg_sql_submit_replacing[];
extern const char lii_pg_sql_successors[];
extern const char lii_pg_sql_put_unique[];
extern const char lii_pg_sql_before_key[];
extern const char lii_pg_sql_key_at_commit[];
extern const char lii_pg_sql_commit_trigger[];
extern const char lii_pg_sql_insert_trigger[];

#endif
