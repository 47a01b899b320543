/* message_sql.c - the statements of shared local queues and of the leases of mappings. schema.c prepares them with its
 * own. In these texts, @ stands for the schema. message_tables.c explains the columns. */
#include "storage/postgres/message.h"

/* What lii_pg_message_row needs, and what a receive returns. */
#define ROW_COLUMNS "id, sent, source, data"
#define SHOWN_COLUMNS "key, receives::bigint, first_received, " ROW_COLUMNS
#define RECEIVE_VALUES "($1::bytea, $2::bigint, $3::bigint, $4::bigint, $5::bigint, $6::bigint, $7::bigint, $8::bigint, $9::bytea, $10::bytea, $11::bigint)"
#define IS_RUNNING(number) "EXISTS (SELECT FROM @.host h WHERE h.id = " number " AND NOT h.is_gone)"
/* Whether the mapping $1 was deleted. Its reader may not have noticed that yet. */
#define IS_DELETED "EXISTS (SELECT FROM @.setting WHERE tab = 'mapping' AND key = $1::bytea AND value IS NULL)"
/* Deletes the row $1 of the owner $2. Of several servers that adopt it, only one finds it. */
#define TAKE_OWNED "DELETE FROM @.setting WHERE tab = 'message' AND key = $1::bytea AND owner = $2::bigint"
/* A page of the queue $1, after the group $2 and the key $3. */
#define PAGE(condition) "WITH p AS MATERIALIZED (SELECT ctid, grp, key FROM @.message WHERE queue = $1::bytea AND (grp, key) > ($2::bytea, $3::bigint) " \
                        "AND " condition " ORDER BY grp, key LIMIT $4::bigint) "
/* The size of the page, how many of its rows were removed, and its last row. */
#define REMOVE_PAGE(how) "SELECT (SELECT count(*) FROM p), @.message_remove($1::bytea, ARRAY(SELECT ctid FROM @.message " \
                         "WHERE ctid = ANY(ARRAY(SELECT ctid FROM p)) FOR UPDATE SKIP LOCKED), " how "), grp, key " \
                         "FROM (SELECT grp, key FROM p ORDER BY grp DESC, key DESC LIMIT 1) AS last"

/* NOLINTBEGIN(bugprone-suspicious-missing-comma): each statement has a designator */
const char *const lii_pg_message_sql[LII_PG_N_SQL] = {
    /* Without this, the planner may read a whole queue by its primary key, and sort it to find the first message. */
    [LII_PG_NO_SORT] = "SELECT set_config('enable_sort', 'off', true)",
    [LII_PG_SEND] =
        "INSERT INTO @.message (queue, id, sent, visible, ready, data) SELECT queue, id, sent, visible, visible, data "
        "FROM (SELECT unnest($1::bytea[]) AS queue, unnest($2::uuid[]) AS id, unnest($3::bigint[]) AS sent, "
        "unnest($4::bigint[]) AS visible, unnest($5::bytea[]) AS data) AS m RETURNING key, id",
    [LII_PG_SEND_FIFO] =
        "SELECT first_key, first_id FROM @.message_send($8::bytea[], $1::bytea[], $2::uuid[], $3::bigint[], $4::bigint[], "
        "$5::bytea[], $6::bytea[], $7::bytea[], $9::bigint, $10::bigint <> 0)",
    [LII_PG_SETTLE] = "SELECT @.message_settle($1::bytea[], $2::bytea[], $3::bigint[], $4::bigint[])",
    [LII_PG_RECEIVE] = "SELECT receipt, " SHOWN_COLUMNS " FROM @.message_receive" RECEIVE_VALUES " ORDER BY key",
    /* The bodies are read in a second transaction. Otherwise a frozen server that does not read a large result would
     * keep the queue's lock. */
    [LII_PG_RECEIVE_FIFO] =
        "SELECT array_agg(receipt), array_agg(grp), array_agg(key) FROM @.message_receive_fifo" RECEIVE_VALUES
        " HAVING count(*) > 0",
    [LII_PG_RECEIVED] =
        "SELECT r.receipt, m.* FROM unnest($2::bytea[], $3::bytea[], $4::bigint[]) AS r (receipt, grp, key), LATERAL (SELECT " SHOWN_COLUMNS
        " FROM @.message WHERE queue = $1::bytea AND grp = r.grp AND key = r.key OFFSET 0) AS m",
    /* This session's deletions minus its insertions. Only the difference within one transaction has a meaning. It is 0 if
     * the server has track_counts=off. */
    [LII_PG_NET_DELETIONS] = "SELECT pg_stat_get_xact_tuples_deleted('@.message'::regclass) - "
                             "pg_stat_get_xact_tuples_inserted('@.message'::regclass)",
    [LII_PG_DROP_EXHAUSTED] =
        "WITH d AS (DELETE FROM @.message WHERE queue = $1::bytea RETURNING 1) SELECT count(*) FROM d",
    /* The first column is empty unless the message is in flight. */
    [LII_PG_PEEK] = "SELECT CASE WHEN visible > $2::bigint THEN receipt END, " SHOWN_COLUMNS
                    " FROM @.message WHERE queue = $1::bytea "
                    "AND sent >= $3::bigint ORDER BY key OFFSET $4::bigint LIMIT $5::bigint",
    [LII_PG_COUNT_MESSAGES] =
        "SELECT count(*) FILTER (WHERE sent >= $3::bigint), count(*) FILTER (WHERE sent >= $3::bigint AND visible <= $2::bigint), "
        "count(*) FILTER (WHERE sent >= $3::bigint AND visible > $2::bigint AND receipt IS NULL), "
        "coalesce(sum(octet_length(data)) FILTER (WHERE sent >= $3::bigint), 0)::bigint, "
        "count(*) FILTER (WHERE sent < $3::bigint) FROM @.message WHERE queue = $1::bytea",
    [LII_PG_READY_QUEUES] =
        "SELECT name FROM unnest($1::bytea[]) AS name, LATERAL (SELECT FROM @.message WHERE queue = name AND ready <= $2::bigint "
        "ORDER BY ready LIMIT 1) AS m",
    [LII_PG_NEXT_READY] =
        "SELECT ready FROM @.message WHERE queue = $1::bytea AND ready >= $2::bigint ORDER BY ready LIMIT 1",
    [LII_PG_PURGE] = PAGE("sent < $5::bigint") REMOVE_PAGE("NULL, '', 0, 0"),
    [LII_PG_PURGE_IDS] =
        "DELETE FROM @.deduplication WHERE ctid = ANY(ARRAY(SELECT ctid FROM @.deduplication WHERE queue = $1::bytea "
        "AND sent < $2::bigint FOR UPDATE SKIP LOCKED))",
    [LII_PG_LAST_MESSAGE] = "SELECT coalesce(max(key), 0) FROM @.message WHERE queue = $1::bytea",
    /* $5 the last key, $6 the source ARN or nothing, $7 the target, $8 now, $9 when they are visible there */
    [LII_PG_MOVE] = PAGE("key <= $5::bigint AND $6::bytea IN ('', source) AND visible <= $8::bigint")
        REMOVE_PAGE("$7::bytea, '', $8::bigint, $9::bigint"),
    /* Messages that the mappings of dead servers have received become visible at $2. */
    [LII_PG_RELEASE] =
        "SELECT @.message_settle('{}', array_agg(receipt), array_agg($2::bigint), array_agg(0::bigint)) FROM @.message m "
        "WHERE receipt IS NOT NULL AND host <> 0 AND visible > $1::bigint AND NOT " IS_RUNNING("m.host"),
    [LII_PG_VACUUM_MESSAGES] = "VACUUM (SKIP_LOCKED, TRUNCATE false) @.message",
    /* The rows of the table "message" that belong to this server ($3) or to one that is gone, each with its state
     * row. */
    [LII_PG_OWNED] =
        "SELECT key, owner::bigint, value, (SELECT value FROM @.setting t WHERE t.tab = 'message' AND t.key = s.key || '.'::bytea "
        "AND t.owner = s.owner) FROM @.setting s WHERE tab = 'message' AND (key, owner) > ($1::bytea, $2::bigint) AND value IS NOT NULL "
        "AND (owner = $3::bigint OR owner IN (SELECT b.id FROM @.batch b JOIN @.host h ON h.id = b.host WHERE h.is_gone)) "
        "ORDER BY key, owner LIMIT $4::bigint",
    [LII_PG_LOCK_QUEUE] = "SELECT @.message_lock(ARRAY[$1::bytea, $2::bytea])",
    [LII_PG_ADOPT] =
        "WITH d AS (" TAKE_OWNED " RETURNING 1) "
        "INSERT INTO @.message (queue, id, sent, grp, visible, ready, receives, first_received, earlier, source, data) "
        "SELECT $3::bytea, $4::uuid, $5::bigint, $6::bytea, $7::bigint, CASE $6::bytea WHEN '' THEN $7::bigint END, $8::bigint, "
        "$9::bigint, $10::bigint, $11::bytea, $12::bytea FROM d",
    [LII_PG_ADOPT_ID] = "WITH d AS (" TAKE_OWNED
                        " RETURNING 1) INSERT INTO @.deduplication (queue, id, sent, key, name) "
                        "SELECT $3::bytea, $4::uuid, $5::bigint, $6::bigint, $7::bytea FROM d ON CONFLICT DO NOTHING",
    [LII_PG_DROP_OWNED] = TAKE_OWNED,
    [LII_PG_HEAD] = "SELECT @.message_head($1::bytea, $2::bytea)",
    [LII_PG_EXPORT_MESSAGES] =
        "SELECT queue, grp, " SHOWN_COLUMNS ", visible, earlier::bigint FROM @.message "
        "WHERE (queue, grp, key) > ($1::bytea, $2::bytea, $3::bigint) ORDER BY queue, grp, key LIMIT 200",
    [LII_PG_EXPORT_IDS] =
        "SELECT queue, name, key, id, sent FROM @.deduplication WHERE (queue, name, key) > ($1::bytea, $2::bytea, $3::bigint) "
        "ORDER BY queue, name LIMIT 5000",
    /* The comparison with the host that was found gone keeps the lease of a server that has just been first. */
    [LII_PG_END_READER] =
        "DELETE FROM @.reader WHERE mapping = $1::bytea AND host = (SELECT host FROM @.reader r WHERE mapping = $1::bytea "
        "AND NOT " IS_RUNNING("r.host") ")",
    [LII_PG_NEW_READER] =
        "INSERT INTO @.reader SELECT $1::bytea, $2::bigint WHERE " IS_RUNNING("$2::bigint") " ON CONFLICT DO NOTHING",
    [LII_PG_READER] = "SELECT 1 FROM @.reader WHERE mapping = $1::bytea AND host = $2::bigint AND NOT " IS_DELETED,
    [LII_PG_GIVE_UP] = "DELETE FROM @.reader WHERE mapping = $1::bytea AND host = $2::bigint",
    [LII_PG_OLD_READERS] =
        "DELETE FROM @.reader WHERE host = ANY(ARRAY(SELECT host FROM @.reader r WHERE NOT " IS_RUNNING("r.host") "))",
    /* The lock on the lease makes a takeover wait for this write, so the next reader sees it. */
    [LII_PG_CHECKPOINT] =
        "WITH r AS MATERIALIZED (SELECT FROM @.reader WHERE mapping = $1::bytea AND host = $2::bigint AND " IS_RUNNING(
            "$2::bigint") " AND NOT " IS_DELETED " FOR SHARE), "
                          "w AS (INSERT INTO @.setting (tab, key, value) SELECT 'checkpoint', key, value FROM r, unnest($3::bytea[], $4::bytea[]) "
                          "AS c (key, value) ON CONFLICT (tab, key, owner) DO UPDATE SET value = excluded.value) SELECT 1 FROM r",
};
/* NOLINTEND(bugprone-suspicious-missing-comma) */
