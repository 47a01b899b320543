/* key_sql.c - the SQL functions and triggers that store events: submit(), and the rules of unique keys. tables.c runs these
 * texts, in which @ stands for the schema's name. "lane + 0" keeps the planner from scanning the index event_due. */
#include "storage/postgres/key_sql.h"

#include "storage/postgres/postgres.h"

/* The part of all submit functions that checks the function and the payload, and sets `number` to the lane's ID. For a tenant it
 * sets `number` to 0 and `lane_name` to the name, and a trigger finds the lane (tenant_sql.c). \x40 is the at sign. */
#define SUBMIT_FINDS_LANE \
    "    IF function !~ '^[a-zA-Z0-9_-]{1,64}(:[a-zA-Z0-9$_-]{1,128})?$' THEN\n" \
    "        IF function !~ E'^[a-zA-Z0-9_-]{1,64}(:[a-zA-Z0-9$_-]{1,128})?\\x40[a-zA-Z0-9 ._:/=+\\x40-][a-zA-Z0-9 ._:/=+\\x40-]{0,255}$' THEN\n" \
    "            RAISE invalid_parameter_value USING MESSAGE = format('%L is not NAME or NAME:QUALIFIER of a function', left(function, 200)),\n" \
    "                HINT = E'The name may end in \\x40TENANT, with 1 to 256 letters, digits, spaces and ._:/=+-\\x40';\n" \
    "        END IF;\n" \
    "        lane_name := convert_to(function, 'UTF8');\n" \
    "        number := 0;\n" \
    "    END IF;\n" \
    "    IF octet_length(payload::text) > 1048576 THEN\n" \
    "        RAISE program_limit_exceeded USING MESSAGE = 'the payload of an event has at most 1048576 bytes';\n" \
    "    END IF;\n" \
    "    IF number IS NULL THEN\n" \
    "        SELECT id INTO number FROM @.lane WHERE name = convert_to(function, 'UTF8');\n" \
    "    END IF;\n" \
    "    IF number IS NULL THEN\n" \
    "        INSERT INTO @.lane (name) VALUES (convert_to(function, 'UTF8'))\n" \
    "            ON CONFLICT (name) DO UPDATE SET name = excluded.name RETURNING id INTO number;\n" \
    "    END IF;\n"

/* Queues an event in the caller's transaction. A delayed event counts as accepted when it is due, so that its age
 * begins then. */
const char lii_pg_sql_submit[] =
    "CREATE OR REPLACE FUNCTION @.submit(function text, payload json, delay interval DEFAULT '0') RETURNS uuid LANGUAGE plpgsql AS $$\n"
    "DECLARE\n"
    "    number integer;\n"
    "    lane_name bytea;\n"
    "    made uuid := gen_random_uuid();\n"
    "    now_ms bigint := extract(epoch FROM clock_timestamp()) * 1000;\n"
    "    due_ms bigint := now_ms + extract(epoch FROM delay) * 1000;\n"
    "BEGIN\n" SUBMIT_FINDS_LANE "    INSERT INTO @.event (lane, record, id, accepted, due, payload)\n"
    "        VALUES (number, lane_name, made, greatest(due_ms, now_ms), due_ms, convert_to(payload::text, 'UTF8'));\n"
    "    RETURN made;\n"
    "END $$;\n";

/* An entry of a tail, in little-endian order. The tag has two hexadecimal digits. */
#define TAIL_ENTRY(tag, bytes) \
    "set_byte(set_byte(decode('" tag "00000000000000', 'hex'), 4, length(" bytes ") % 256), 5, length(" bytes ") / 256) || " bytes
#define KEY_TAIL TAIL_ENTRY("06", "wanted") /* LI_TAIL_UNIQUE_KEY */
#define REPLACE_TAIL "decode(CASE WHEN replaces THEN '080000000100000031' ELSE '' END, 'hex') ||\n            " KEY_TAIL
#define CHECK_KEY(name, bytes) \
    "    IF length(" bytes ") NOT BETWEEN 1 AND 256 THEN\n" \
    "        RAISE invalid_parameter_value USING MESSAGE = format('" name " must have 1 to 256 bytes, but has %s', length(" bytes "));\n" \
    "    END IF;\n"
#define CHECK_REPLACES \
    "    IF replaces AND wanted IS NULL THEN\n" \
    "        RAISE invalid_parameter_value USING MESSAGE = 'a submit that replaces a job needs that job''s unique_key';\n" \
    "    END IF;\n"
#define SUBMIT_WITH_KEY(parameters, variables, checks, columns, values) \
    "CREATE OR REPLACE FUNCTION @.submit(" parameters ") RETURNS uuid\n" \
    "    LANGUAGE plpgsql AS $$\n" \
    "DECLARE\n" \
    "    wanted bytea := convert_to(submit.unique_key, 'UTF8');\n" variables \
    "    number integer;\n" \
    "    lane_name bytea;\n" \
    "    made uuid;\n" \
    "    now_ms bigint := floor(extract(epoch FROM clock_timestamp()) * 1000);\n" \
    "    due_ms bigint := now_ms + coalesce(extract(epoch FROM delay), 0) * 1000;\n" \
    "BEGIN\n" checks CHECK_KEY("unique_key", "wanted") SUBMIT_FINDS_LANE \
    "    INSERT INTO @.event (lane, record, id, accepted, due, payload, unique_key, " columns ")\n" \
    "        VALUES (number, lane_name, gen_random_uuid(), greatest(due_ms, now_ms), due_ms, convert_to(submit.payload::text, 'UTF8'), wanted,\n" \
    "            " values ") RETURNING id INTO made;\n" \
    "    RETURN made;\n" \
    "END $$;\n"

/* submit with a unique key, which the triggers below judge. Each form is a function of its own, so that grants
 * on the others, and views that use them, stay valid. */
const char lii_pg_sql_submit_unique[] =
    SUBMIT_WITH_KEY("function text, payload json, delay interval, unique_key text", "", "", "tail", KEY_TAIL);
const char lii_pg_sql_submit_replacing[] =
    SUBMIT_WITH_KEY("function text, payload json, delay interval, unique_key text, replaces boolean", "",
                    CHECK_REPLACES, "tail", REPLACE_TAIL);

/* submit with an order key, whose optional parameters can be passed by name. A call without that key may fit another form too.
 * PostgreSQL would refuse it as ambiguous if the types were the same, but it prefers text to a domain. 0b is LI_TAIL_ORDER_KEY. */
const char lii_pg_sql_name_domain[] = "DO $$ BEGIN\n"
                                      "    IF to_regtype('@.function_name') IS NULL THEN\n"
                                      "        CREATE DOMAIN @.function_name AS text;\n"
                                      "    END IF;\n"
                                      "END $$;\n";
const char lii_pg_sql_submit_ordered[] = SUBMIT_WITH_KEY(
    "function @.function_name, payload json, delay interval DEFAULT '0', unique_key text DEFAULT NULL,\n"
    "    replaces boolean DEFAULT false, order_key text DEFAULT NULL",
    "    ordered bytea := convert_to(submit.order_key, 'UTF8');\n",
    CHECK_REPLACES CHECK_KEY(
        "order_key",
        "ordered") "    IF replaces AND ordered IS NOT NULL THEN\n"
                   "        RAISE invalid_parameter_value USING MESSAGE = 'a submit that replaces a job must not have an order_key';\n"
                   "    END IF;\n",
    "order_key, tail",
    "ordered, nullif(coalesce(" REPLACE_TAIL
    ", '') ||\n            coalesce(" TAIL_ENTRY("0b", "ordered") ", ''), '')");

#define PARKED LII_PG_TEXT_OF(LII_PG_PARKED)

/* The first bytes of the tail of an event that replaces: LI_TAIL_REPLACE, in little-endian order. */
#define REPLACE_TAG "decode('0800', 'hex')"
/* These two are about the row o of the table event. */
#define IS_CANCELLED \
    "EXISTS (SELECT FROM @.setting WHERE tab = 'shared-cancelled' AND key = convert_to(o.id::text, 'UTF8') AND value IS NOT NULL)"
/* An event with a request to cancel counts as leased, because that request would also drop a new payload. */
#define IS_REPLACEABLE "(o.lease = 0 AND o.outcome = 0 AND NOT " IS_CANCELLED ")"
/* Gives the waiting row `held` the payload and time of e. Its `accepted` then differs from its `due`, so that event_moved
 * finds it. */
#define REPLACE_HELD \
    "UPDATE @.event SET due = e.due + due / " PARKED " * " PARKED ", accepted = least(e.accepted, e.due - 1), starts = 0,\n" \
    "                    failures = 0, throttles = 0, lost = 0, is_entered = false, sum = NULL, record = NULL, payload = e.payload,\n" \
    "                    tail = e.tail WHERE key = held.key;\n"

/* An event can give its key to a successor, which is parked in the far future until that event is deleted. A parked event that
 * is removed gives the key back.
 *
 * The column `successor` is positive if the event was replaced. It is then dropped instead of being retried, and the numbers
 * in `failure` are LI_EVENT_DROPPED and LI_DROP_REPLACED. The column is negated if the event has sent the successor itself.
 * No row has such a key, so this trigger and the takes of all releases leave the event its retries.
 *
 * No trigger fires when a host dies. The engine that takes a replaced event next gives it back, which drops it (engine/event/lease.c). */
const char lii_pg_sql_successors[] =
    "CREATE OR REPLACE FUNCTION @.release_successor() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN\n"
    "    IF TG_OP = 'UPDATE' THEN\n"
    "        DELETE FROM @.event WHERE key = OLD.key AND EXISTS (SELECT FROM @.event WHERE key = OLD.successor);\n"
    "        IF FOUND THEN\n"
    "            INSERT INTO @.failure (id, at, state, condition, reason, starts)\n"
    "                VALUES (OLD.id, extract(epoch FROM clock_timestamp()) * 1000, 5, 0, 12, NEW.starts);\n"
    "        END IF;\n"
    "        RETURN NULL;\n"
    "    END IF;\n"
    "    IF OLD.due >= " PARKED " THEN\n"
    "        UPDATE @.event SET successor = successor / OLD.key * abs(OLD.successor), unique_key = OLD.unique_key\n"
    "            WHERE successor IN (OLD.key, -OLD.key);\n"
    "        IF FOUND THEN RETURN NULL; END IF;\n"
    "    END IF;\n"
    "    UPDATE @.event SET due = due - due / " PARKED " % 2 * " PARKED " WHERE key = abs(OLD.successor);\n"
    "    RETURN NULL;\n"
    "END $$;\n"
    "DO $$ BEGIN\n"
    "    DROP TRIGGER IF EXISTS release_at_end ON @.event;\n"
    "    CREATE TRIGGER release_at_end AFTER DELETE ON @.event FOR EACH ROW\n"
    "        WHEN (OLD.successor IS NOT NULL OR OLD.due >= " PARKED ") EXECUTE FUNCTION @.release_successor();\n"
    "    DROP TRIGGER IF EXISTS release_at_retry ON @.event;\n"
    "    CREATE TRIGGER release_at_retry AFTER UPDATE OF due ON @.event FOR EACH ROW\n"
    "        WHEN (OLD.successor > 0 AND NEW.lease = 0 AND NEW.outcome = 0) EXECUTE FUNCTION @.release_successor();\n"
    "END $$;\n";

/* Stores the hosts' events that have a unique key. It returns those that it has not stored, each with the ID of the event that
 * has its key. That event may end between two statements, so it tries again. All hosts insert in one order, to avoid deadlocks.
 *
 * An event that replaces changes a waiting holder in place, and becomes the successor of a leased one. An event whose tail
 * begins with LI_TAIL_SENDER and the holder's ID becomes its successor too. */
const char lii_pg_sql_put_unique[] =
    "CREATE OR REPLACE FUNCTION @.put_unique(bigint[], uuid[], bigint[], bigint[], bigint[], bigint[], bigint[], bigint[], bytea[],\n"
    "    bytea[], bytea[]) RETURNS TABLE (of_lane bigint, taken bytea, refused uuid, holder uuid) LANGUAGE plpgsql AS $$\n"
    "DECLARE\n"
    "    e record;\n"
    "    held record;\n"
    "    added bigint;\n"
    "BEGIN\n"
    "    FOR e IN SELECT u.*, substring(u.tail FOR 2) = " REPLACE_TAG
    " AS replaces FROM unnest($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11)\n"
    "        WITH ORDINALITY AS u (lane, id, accepted, due, starts, failures, throttles, sum, payload, tail, key, n)\n"
    "        ORDER BY u.lane, u.key, u.n LOOP\n"
    "        LOOP\n"
    "            INSERT INTO @.event (lane, id, accepted, due, starts, failures, throttles, sum, payload, tail, unique_key)\n"
    "                VALUES (e.lane, e.id, e.accepted, e.due, e.starts, e.failures, e.throttles, e.sum, e.payload, e.tail, e.key)\n"
    "                ON CONFLICT (unique_key, lane) WHERE unique_key IS NOT NULL DO NOTHING;\n"
    "            EXIT WHEN FOUND;\n"
    "            SELECT o.key, o.id INTO held FROM @.event o WHERE o.unique_key = e.key AND o.lane + 0 = e.lane;\n"
    "            CONTINUE WHEN NOT FOUND;\n"
    "            IF NOT e.replaces AND substring(e.tail FOR 24) <> decode('0a00000010000000', 'hex') || uuid_send(held.id) THEN\n"
    "                RETURN QUERY SELECT e.lane, e.key, e.id, held.id;\n"
    "                EXIT;\n"
    "            END IF;\n"
    "            SELECT o.key, o.id, " IS_REPLACEABLE " AS is_replaceable\n"
    "                INTO held FROM @.event o WHERE o.key = held.key AND o.unique_key = e.key FOR UPDATE;\n"
    "            CONTINUE WHEN NOT FOUND;\n"
    "            IF e.replaces AND held.is_replaceable THEN\n"
    "                " REPLACE_HELD "                RETURN QUERY SELECT e.lane, e.key, e.id, held.id;\n"
    "                EXIT;\n"
    "            END IF;\n"
    "            UPDATE @.event SET unique_key = NULL WHERE key = held.key;\n"
    "            INSERT INTO @.event (lane, id, accepted, due, sum, payload, tail, unique_key)\n"
    "                VALUES (e.lane, e.id, e.accepted, e.due + " PARKED
    ", e.sum, e.payload, e.tail, e.key) RETURNING key INTO added;\n"
    "            UPDATE @.event SET successor = CASE WHEN e.replaces THEN added ELSE -added END WHERE key = held.key;\n"
    "            EXIT;\n"
    "        END LOOP;\n"
    "    END LOOP;\n"
    "END $$;\n";

/* Runs before an event with a key is inserted. A host's event becomes the successor of a cancelled holder.
 *
 * An event of submit(), which has no sum, gets a provisional key until the commit: a random token of its transaction, the key
 * that it wants, a zero byte and its ID. The token begins with 255, which no key in UTF-8 does. So an open transaction locks no
 * key and no event. If the event looks like a duplicate now, it shows the holder's ID meanwhile, which submit() returns. */
const char lii_pg_sql_before_key[] =
    "CREATE OR REPLACE FUNCTION @.follow_cancelled() RETURNS trigger LANGUAGE plpgsql " LII_PG_AS_OWNER " AS $$\n"
    "DECLARE\n"
    "    token text := nullif(current_setting('lambdainvoke.submits', true), '');\n"
    "    prefix bytea;\n"
    "    holder uuid;\n"
    "BEGIN\n"
    "    IF NEW.sum IS NOT NULL THEN\n"
    "        UPDATE @.event o SET unique_key = NULL, successor = NEW.key\n"
    "            WHERE o.unique_key = NEW.unique_key AND o.lane + 0 = NEW.lane AND " IS_CANCELLED ";\n"
    "        NEW.due := NEW.due + FOUND::int * " PARKED ";\n"
    "        RETURN NEW;\n"
    "    END IF;\n"
    "    IF token IS NULL THEN\n"
    "        token := set_config('lambdainvoke.submits', gen_random_uuid()::text, true);\n"
    "    END IF;\n"
    "    prefix := set_byte(uuid_send(token::uuid), 0, 255) || NEW.unique_key;\n"
    "    SELECT o.id INTO holder FROM @.event o WHERE o.unique_key = NEW.unique_key AND o.lane + 0 = NEW.lane\n"
    "        AND CASE WHEN substring(NEW.tail FOR 2) = " REPLACE_TAG " THEN " IS_REPLACEABLE " ELSE NOT " IS_CANCELLED
    " END;\n"
    "    IF holder IS NULL THEN\n"
    "        SELECT o.id INTO holder FROM @.event o WHERE o.unique_key > prefix || decode('00', 'hex')\n"
    "            AND o.unique_key < prefix || decode('01', 'hex') AND o.lane + 0 = NEW.lane ORDER BY o.unique_key LIMIT 1;\n"
    "    END IF;\n"
    "    NEW.unique_key := prefix || decode('00', 'hex') || uuid_send(NEW.id);\n"
    "    NEW.id := coalesce(holder, NEW.id);\n"
    "    RETURN NEW;\n"
    "END $$;\n";

/* Judges the event e, which wants the key e.wanted, as put_unique would. A waiting holder that makes it a duplicate stays
 * locked, so that it starts only when the commit is visible. The UPDATE finds the key free or taken at any isolation level,
 * whatever the transaction's snapshot shows. */
#define JUDGE_EVENT \
    "            WHILE e.counts LOOP\n" \
    "                SELECT o.key, " IS_REPLACEABLE " AS is_replaceable INTO held FROM @.event o\n" \
    "                    WHERE o.unique_key = e.wanted AND o.lane + 0 = e.lane AND (e.replaces OR " IS_CANCELLED ") FOR UPDATE;\n" \
    "                IF held.is_replaceable THEN\n" \
    "                    " REPLACE_HELD "                    EXIT;\n" \
    "                ELSIF FOUND THEN\n" \
    "                    UPDATE @.event SET unique_key = NULL, successor = e.key WHERE key = held.key;\n" \
    "                    e.due := e.due + " PARKED ";\n" \
    "                END IF;\n" \
    "                BEGIN\n" \
    "                    UPDATE @.event SET unique_key = e.wanted, id = e.own_id, due = e.due WHERE key = e.key;\n" \
    "                    CONTINUE events;\n" \
    "                EXCEPTION WHEN unique_violation THEN\n" \
    "                    IF e.replaces AND has_old_snapshot THEN\n" \
    "                        RAISE serialization_failure USING MESSAGE = 'could not serialize access: a newer job has the unique key';\n" \
    "                    END IF;\n" \
    "                END;\n" \
    "                CONTINUE WHEN e.replaces;\n" \
    "                BEGIN\n" \
    "                    PERFORM FROM @.event WHERE unique_key = e.wanted AND lane + 0 = e.lane AND lease = 0 FOR KEY SHARE SKIP LOCKED;\n" \
    "                EXCEPTION WHEN serialization_failure THEN NULL;\n" \
    "                END;\n" \
    "                EXIT WHEN has_old_snapshot OR EXISTS (SELECT FROM @.event WHERE unique_key = e.wanted AND lane + 0 = e.lane);\n" \
    "            END LOOP;\n" \
    "            DELETE FROM @.event WHERE key = e.key;\n"

/* Runs at the commit, for each event of submit(). The first call judges all of them, in the order of put_unique, so that
 * commits do not deadlock over keys. A host locks the rows of its finished events in any order, though. So after a short wait
 * for a lock, the round gives up its own locks and begins again. PostgreSQL finds no deadlock in so short a wait, and the
 * application's own locks can cause one. The fifth round therefore waits as any statement does.
 *
 * Of the events with one key, only the first and the last that replaces count. Applying all would take quadratic time. */
const char lii_pg_sql_key_at_commit[] =
    "CREATE OR REPLACE FUNCTION @.take_key() RETURNS trigger LANGUAGE plpgsql " LII_PG_AS_OWNER " AS $$\n"
    "DECLARE\n"
    "    token bytea := substring(NEW.unique_key FOR 16);\n"
    "    has_old_snapshot boolean := current_setting('transaction_isolation') IN ('repeatable read', 'serializable');\n"
    "    usual_timeout text := current_setting('lock_timeout');\n"
    "    deadline timestamptz := clock_timestamp() + nullif(usual_timeout, '0')::interval;\n"
    "    rounds_left integer := 4;\n"
    "    e record;\n"
    "    held record;\n"
    "BEGIN\n"
    "    IF NOT EXISTS (SELECT FROM @.event WHERE unique_key = NEW.unique_key) THEN\n"
    "        RETURN NULL;\n"
    "    END IF;\n"
    "    IF current_setting('lambdainvoke.has_new_lanes', true) = 'on' THEN\n"
    "        PERFORM @.create_lanes();\n"
    "    END IF;\n"
    "    PERFORM set_config('lambdainvoke.submits', '', true), set_config('lock_timeout', '250ms', true);\n"
    "    LOOP BEGIN\n"
    "        <<events>> FOR e IN SELECT *, key = min(key) OVER same OR key = max(key) FILTER (WHERE replaces) OVER same AS counts\n"
    "            FROM (SELECT *, substring(tail FOR 2) = " REPLACE_TAG " AS replaces,\n"
    "                substring(unique_key FROM 17 FOR length(unique_key) - 33) AS wanted,\n"
    "                encode(substring(unique_key FROM length(unique_key) - 15), 'hex')::uuid AS own_id\n"
    "                FROM @.event WHERE unique_key BETWEEN token AND token || decode(repeat('ff', 300), 'hex')) AS submitted\n"
    "            WINDOW same AS (PARTITION BY lane, wanted) ORDER BY lane, wanted, key LOOP\n" JUDGE_EVENT
    "        END LOOP;\n"
    "        EXIT;\n"
    "    EXCEPTION WHEN lock_not_available OR deadlock_detected THEN\n"
    "        IF rounds_left = 0 OR clock_timestamp() > deadline THEN\n"
    "            RAISE;\n"
    "        END IF;\n"
    "        rounds_left := rounds_left - 1;\n"
    "        IF rounds_left = 0 THEN\n"
    "            PERFORM set_config('lock_timeout', usual_timeout, true);\n"
    "        END IF;\n"
    "        PERFORM pg_sleep(0.01);\n"
    "    END; END LOOP;\n"
    "    PERFORM set_config('lock_timeout', usual_timeout, true);\n"
    "    RETURN NULL;\n"
    "END $$;\n";

/* An administrator's script is no transaction, so each trigger is exchanged in one statement. The trigger that judges
 * provisional keys must be there before the function that creates them. */
const char lii_pg_sql_commit_trigger[] =
    "DO $$ BEGIN\n"
    "    DROP TRIGGER IF EXISTS take_key ON @.event;\n"
    "    CREATE CONSTRAINT TRIGGER take_key AFTER INSERT ON @.event DEFERRABLE INITIALLY DEFERRED FOR EACH ROW\n"
    "        WHEN (NEW.sum IS NULL AND get_byte(NEW.unique_key, 0) = 255) EXECUTE FUNCTION @.take_key();\n"
    "END $$;\n";
const char lii_pg_sql_insert_trigger[] =
    "DO $$ BEGIN\n"
    "    DROP TRIGGER IF EXISTS follow_cancelled ON @.event;\n"
    "    CREATE TRIGGER follow_cancelled BEFORE INSERT ON @.event FOR EACH ROW\n"
    "        WHEN (NEW.unique_key IS NOT NULL) EXECUTE FUNCTION @.follow_cancelled();\n"
    "END $$;\n"
    "REVOKE ALL ON FUNCTION @.follow_cancelled, @.take_key FROM PUBLIC;\n";
