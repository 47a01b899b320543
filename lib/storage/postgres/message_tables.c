/* message_tables.c - the tables and SQL functions of shared local queues and of the leases of mappings. tables.c
 * creates them. In these texts, @ stands for the schema.
 *
 * `visible` is the time at which a message becomes visible. `ready` is the time from which a receive can begin with it.
 * In a standard queue the two are equal. In a FIFO queue only the first message of each group has `ready`, which is
 * also after the visibility timeouts of the group's messages in flight. So a receive never looks at a blocked group.
 *
 * Every transaction that changes a FIFO queue holds its advisory lock. Keys therefore increase in the order of commits.
 * In a standard queue, rows are claimed with SKIP LOCKED. Rows are changed by their ctid, or found through a partial
 * index that no other statement can use, because the planner's statistics of a queue are always wrong. */
#include "storage/postgres/message.h"

/* The key is the SequenceNumber, and starts above those that a single server derives from its clock. A receipt is 16
 * bytes followed by the queue's name. `host` is the server whose mapping has received the message. `earlier` counts its
 * receives from other queues. */
const char lii_pg_message_tables[] =
    "CREATE TABLE IF NOT EXISTS @.message (key bigint GENERATED ALWAYS AS IDENTITY (START WITH 10000000000000000), sent bigint NOT NULL,\n"
    "    visible bigint NOT NULL, ready bigint, first_received bigint NOT NULL DEFAULT 0, id uuid NOT NULL,\n"
    "    receives integer NOT NULL DEFAULT 0, earlier integer NOT NULL DEFAULT 0, host integer NOT NULL DEFAULT 0,\n"
    "    is_uncounted boolean NOT NULL DEFAULT false, queue bytea NOT NULL, grp bytea NOT NULL DEFAULT '', receipt bytea,\n"
    "    source bytea NOT NULL DEFAULT '', data bytea NOT NULL, PRIMARY KEY (queue, grp, key))\n"
    "    WITH (autovacuum_vacuum_scale_factor = 0, autovacuum_vacuum_threshold = 100000);\n"
    "CREATE INDEX IF NOT EXISTS message_ready ON @.message (queue, ready, key) WHERE ready IS NOT NULL;\n"
    "CREATE INDEX IF NOT EXISTS message_receipt ON @.message (receipt) WHERE receipt IS NOT NULL;\n"
    "CREATE TABLE IF NOT EXISTS @.deduplication (key bigint NOT NULL, sent bigint NOT NULL, id uuid NOT NULL, queue bytea NOT NULL,\n"
    "    name bytea NOT NULL, PRIMARY KEY (queue, name));\n"
    "CREATE TABLE IF NOT EXISTS @.reader (mapping bytea PRIMARY KEY, host integer NOT NULL);\n"
    /* Locks are taken in the order of the names, so that transactions cannot deadlock. */
    "CREATE OR REPLACE FUNCTION @.message_lock(queues bytea[]) RETURNS void LANGUAGE plpgsql AS $$\n"
    "DECLARE\n"
    "    q bytea;\n"
    "BEGIN\n"
    "    FOR q IN SELECT DISTINCT name FROM unnest(queues) AS name WHERE name LIKE '%.fifo' ORDER BY name LOOP\n"
    "        PERFORM pg_advisory_xact_lock(1279347018, hashtext('@' || encode(q, 'escape')));\n"
    "    END LOOP;\n"
    "END $$;\n"
    /* Sets `ready` of a group's first message. The messages that have been received are always at the start of their
     * group. */
    "CREATE OR REPLACE FUNCTION @.message_head(q bytea, g bytea) RETURNS void LANGUAGE plpgsql AS $$\n"
    "DECLARE\n"
    "    head record;\n"
    "    m record;\n"
    "    at_ms bigint;\n"
    "BEGIN\n"
    "    SELECT ctid, key, ready, visible, receipt INTO head FROM @.message WHERE queue = q AND grp = g ORDER BY key LIMIT 1;\n"
    "    IF NOT FOUND THEN\n"
    "        RETURN;\n"
    "    END IF;\n"
    "    at_ms := head.visible;\n"
    "    IF head.receipt IS NOT NULL THEN\n"
    "        FOR m IN SELECT visible, receipt FROM @.message WHERE queue = q AND grp = g AND key > head.key ORDER BY key LOOP\n"
    "            EXIT WHEN m.receipt IS NULL;\n"
    "            at_ms := greatest(at_ms, m.visible);\n"
    "        END LOOP;\n"
    "    END IF;\n"
    "    IF head.ready IS DISTINCT FROM at_ms THEN\n"
    "        UPDATE @.message SET ready = at_ms WHERE ctid = head.ctid;\n"
    "    END IF;\n"
    "END $$;\n"
    /* Deletes locked rows, and returns their number. Unless `target` is NULL, they are added to that queue: as dead
     * letters of the queue whose ARN is `origin`, or as new messages if that is empty. A dead letter of a standard
     * queue keeps the time when it was sent. */
    "CREATE OR REPLACE FUNCTION @.message_remove(q bytea, tids tid[], target bytea, origin bytea, now_ms bigint, shown_ms bigint)\n"
    "    RETURNS bigint LANGUAGE plpgsql AS $$\n"
    "DECLARE\n"
    "    groups bytea[];\n"
    "    n bigint;\n"
    "    is_new boolean := origin = '';\n"
    "BEGIN\n"
    "    WITH d AS (DELETE FROM @.message WHERE ctid = ANY(tids) RETURNING *),\n"
    "    i AS (INSERT INTO @.message (queue, grp, id, sent, visible, ready, receives, earlier, first_received, source, data)\n"
    "        SELECT target, grp, CASE WHEN is_new THEN gen_random_uuid() ELSE id END, CASE WHEN is_new OR grp <> '' THEN now_ms ELSE sent END,\n"
    "        shown_ms, CASE grp WHEN '' THEN shown_ms END, CASE WHEN is_new THEN 0 ELSE receives END, CASE WHEN is_new THEN 0 ELSE receives END,\n"
    "        CASE WHEN is_new THEN 0 ELSE first_received END, origin, data FROM d WHERE target IS NOT NULL ORDER BY key)\n"
    "    SELECT count(*), array_agg(DISTINCT grp) FILTER (WHERE grp <> '') INTO n, groups FROM d;\n"
    "    PERFORM @.message_head(q, g), @.message_head(target, g) FROM unnest(groups) AS g;\n"
    "    RETURN n;\n"
    "END $$;\n";

const char lii_pg_message_writing[] =
    /* Returns the key and the ID of each message, or those of the first message if it is a duplicate. If the
     * transaction was committed and its results were lost, it is called again with `is_repeated`, and only looks the
     * deduplication IDs up. */
    "CREATE OR REPLACE FUNCTION @.message_send(locks bytea[], queues bytea[], ids uuid[], sents bigint[], visibles bigint[], datas bytea[],\n"
    "    groups bytea[], names bytea[], interval_ms bigint, is_repeated boolean, OUT first_key bigint, OUT first_id uuid)\n"
    "    RETURNS SETOF record LANGUAGE plpgsql AS $$\n"
    "DECLARE\n"
    "    m record;\n"
    "BEGIN\n"
    "    PERFORM @.message_lock(locks);\n"
    "    FOR m IN SELECT * FROM unnest(queues, ids, sents, visibles, datas, groups, names) AS m (queue, id, sent, visible, data, grp, name) LOOP\n"
    "        SELECT key, id INTO first_key, first_id FROM @.deduplication WHERE queue = m.queue AND name = m.name AND sent > m.sent - interval_ms;\n"
    "        IF NOT FOUND AND NOT is_repeated THEN\n"
    "            INSERT INTO @.message (queue, grp, id, sent, visible, ready, data) VALUES (m.queue, m.grp, m.id, m.sent, m.visible,\n"
    "                CASE WHEN (SELECT key FROM @.message WHERE queue = m.queue AND grp = m.grp ORDER BY key DESC LIMIT 1) IS NULL THEN m.visible END,\n"
    "                m.data) RETURNING key, id INTO first_key, first_id;\n"
    "            IF m.name <> '' THEN\n"
    "                INSERT INTO @.deduplication VALUES (first_key, m.sent, m.id, m.queue, m.name)\n"
    "                    ON CONFLICT (queue, name) DO UPDATE SET key = excluded.key, sent = excluded.sent, id = excluded.id;\n"
    "            END IF;\n"
    "        END IF;\n"
    "        RETURN NEXT;\n"
    "    END LOOP;\n"
    "END $$;\n"
    /* Hides messages until `times`, or uncounts their last receive where that is 0, and then deletes others. Returns
     * the valid receipts. */
    "CREATE OR REPLACE FUNCTION @.message_settle(deleted bytea[], hidden bytea[], times bigint[], hosts bigint[]) RETURNS SETOF bytea\n"
    "    LANGUAGE plpgsql AS $$\n"
    "DECLARE\n"
    "    c record;\n"
    "    m record;\n"
    "BEGIN\n"
    "    PERFORM @.message_lock(ARRAY(SELECT substring(r FROM 17) FROM unnest(deleted || hidden) AS r WHERE r LIKE '%.fifo'));\n"
    "    FOR c IN SELECT * FROM unnest(hidden, times, hosts) AS c (receipt, visible, host) LOOP\n"
    "        IF c.visible = 0 THEN\n"
    "            UPDATE @.message SET is_uncounted = true, receives = receives - 1,\n"
    "                first_received = CASE receives WHEN 1 THEN 0 ELSE first_received END WHERE receipt = c.receipt AND NOT is_uncounted;\n"
    "            CONTINUE;\n"
    "        END IF;\n"
    "        UPDATE @.message SET visible = c.visible, ready = CASE WHEN ready IS NOT NULL THEN c.visible END, host = c.host\n"
    "            WHERE receipt = c.receipt RETURNING queue, grp INTO m;\n"
    "        CONTINUE WHEN NOT FOUND;\n"
    "        RETURN NEXT c.receipt;\n"
    "        IF m.grp <> '' THEN\n"
    "            PERFORM @.message_head(m.queue, m.grp);\n"
    "        END IF;\n"
    "    END LOOP;\n"
    "    FOR m IN WITH d AS (DELETE FROM @.message WHERE receipt = ANY(deleted) RETURNING queue, grp, receipt)\n"
    "        SELECT queue, grp, array_agg(receipt) AS receipts FROM d GROUP BY queue, grp LOOP\n"
    "        RETURN QUERY SELECT unnest(m.receipts);\n"
    "        IF m.grp <> '' THEN\n"
    "            PERFORM @.message_head(m.queue, m.grp);\n"
    "        END IF;\n"
    "    END LOOP;\n"
    "END $$;\n";

/* A message is due for redrive if it has been received `most_receives` times. Both functions go on until they have a
 * message to return, but give up after 100 rounds of expired messages and dead letters. */
#define RECEIVE_ARGUMENTS "(q bytea, most bigint, now_ms bigint, until_ms bigint, shown_ms bigint, by_host bigint,\n" \
                          "    expired_ms bigint, most_receives bigint, dead bytea, arn bytea, from_ms bigint) RETURNS SETOF @.message LANGUAGE plpgsql AS $$\n"
#define SET_RECEIVED "SET visible = until_ms, ready = CASE WHEN ready IS NOT NULL THEN until_ms END, receives = receives + 1,\n" \
                     "                first_received = CASE first_received WHEN 0 THEN now_ms ELSE first_received END, host = by_host,\n" \
                     "                is_uncounted = false, receipt = int8send(key) || nonce || q"

const char lii_pg_message_receiving[] =
    "CREATE OR REPLACE FUNCTION @.message_receive" RECEIVE_ARGUMENTS "DECLARE\n"
    "    nonce bytea := substring(uuid_send(gen_random_uuid()) FROM 9);\n"
    "    good tid[];\n"
    "    expired tid[];\n"
    "    failed tid[];\n"
    "BEGIN\n"
    "    FOR round IN 1..100 LOOP\n"
    "        SELECT array_agg(ctid) FILTER (WHERE sent >= expired_ms AND n < most_receives), array_agg(ctid) FILTER (WHERE sent < expired_ms),\n"
    "            array_agg(ctid) FILTER (WHERE sent >= expired_ms AND n >= most_receives) INTO good, expired, failed\n"
    "            FROM (SELECT ctid, sent, receives - earlier AS n FROM @.message WHERE queue = q AND ready >= from_ms AND ready <= now_ms\n"
    "            ORDER BY ready, key LIMIT most FOR UPDATE SKIP LOCKED) AS m;\n"
    "        IF expired IS NOT NULL OR failed IS NOT NULL THEN\n"
    "            PERFORM @.message_remove(q, expired, NULL, arn, now_ms, shown_ms), @.message_remove(q, failed, dead, arn, now_ms, shown_ms);\n"
    "        ELSIF good IS NULL THEN\n"
    "            EXIT WHEN from_ms = 0;\n"
    "            from_ms := 0;\n"
    "        END IF;\n"
    "        IF good IS NOT NULL THEN\n"
    "            RETURN QUERY UPDATE @.message " SET_RECEIVED " WHERE ctid = ANY(good) RETURNING *;\n"
    "            EXIT;\n"
    "        END IF;\n"
    "    END LOOP;\n"
    "END $$;\n"
    /* As in SQS, it takes as many messages of one group as it can, which leaves the other groups to other consumers. */
    "CREATE OR REPLACE FUNCTION @.message_receive_fifo" RECEIVE_ARGUMENTS "DECLARE\n"
    "    nonce bytea := substring(uuid_send(gen_random_uuid()) FROM 9);\n"
    "    n bigint := 0;\n"
    "    g bytea;\n"
    "    m record;\n"
    "BEGIN\n"
    "    FOR round IN 1..100 LOOP\n"
    "        EXIT WHEN n > 0 OR (SELECT key FROM @.message WHERE queue = q AND ready <= now_ms ORDER BY ready LIMIT 1) IS NULL;\n"
    "        PERFORM @.message_lock(ARRAY[q, dead]);\n"
    "        FOR g IN SELECT grp FROM @.message WHERE queue = q AND ready <= now_ms ORDER BY ready, key LIMIT most LOOP\n"
    "            FOR m IN SELECT key, visible FROM @.message WHERE queue = q AND grp = g ORDER BY key LIMIT most - n LOOP\n"
    "                EXIT WHEN m.visible > now_ms;\n"
    "                RETURN QUERY UPDATE @.message " SET_RECEIVED "\n"
    "                    WHERE queue = q AND grp = g AND key = m.key AND sent >= expired_ms AND receives - earlier < most_receives RETURNING *;\n"
    "                IF FOUND THEN\n"
    "                    n := n + 1;\n"
    "                ELSE\n"
    "                    PERFORM @.message_remove(q, ARRAY[ctid], CASE WHEN sent >= expired_ms THEN dead END, arn, now_ms, shown_ms)\n"
    "                        FROM @.message WHERE queue = q AND grp = g AND key = m.key;\n"
    "                END IF;\n"
    "            END LOOP;\n"
    "            EXIT WHEN n = most;\n"
    "        END LOOP;\n"
    "    END LOOP;\n"
    "END $$;\n";
