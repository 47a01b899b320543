/* tenant_sql.c - the triggers that give an event of submit() its tenant's lane and its place in its order key. tables.c runs
 * these texts, in which @ stands for the schema's name.
 *
 * An open transaction must delay nobody. It locks an existing lane only against its deletion (upkeep.c). For a new lane it
 * inserts a provisional row, whose name is the byte 255, the transaction's ID and the wanted name. The real row is created at
 * the commit, which also draws the places, and locks out release 0.9 (first_use.c). */
#include "storage/postgres/key_sql.h"

#include "storage/postgres/postgres.h"

#define HAS_TENANTS LII_PG_TEXT_OF(LII_PG_HAS_TENANTS)
#define REFUSE "RAISE object_not_in_prerequisite_state USING MESSAGE = '" LII_PG_TENANTS_REFUSED "';\n"
#define OWN_PREFIX "decode('ff', 'hex') || int8send(txid_current())"
#define IS_OWN_LANE "p.name > prefix AND p.name < prefix || decode('ff', 'hex')"

/* Moves the events of all provisional lanes. Like the hosts, it creates lanes in the order of their names and before it takes
 * unique keys, to avoid deadlocks. It tries again if an old lane is deleted between two statements. */
const char lii_pg_sql_create_lanes[] =
    "CREATE OR REPLACE FUNCTION @.create_lanes() RETURNS void LANGUAGE plpgsql AS $$\n"
    "DECLARE\n"
    "    prefix bytea := " OWN_PREFIX ";\n"
    "    moved record;\n"
    "BEGIN\n"
    "    PERFORM set_config('lambdainvoke.has_new_lanes', '', true);\n"
    "    WHILE EXISTS (SELECT FROM @.lane p WHERE " IS_OWN_LANE ") LOOP\n"
    "        INSERT INTO @.lane (name) SELECT substring(p.name FROM 10) FROM @.lane p WHERE " IS_OWN_LANE "\n"
    "            ORDER BY 1 ON CONFLICT DO NOTHING;\n"
    "        FOR moved IN SELECT p.id AS old_id, l.id AS new_id FROM @.lane p,\n"
    "            LATERAL (SELECT id FROM @.lane WHERE name = substring(p.name FROM 10) FOR KEY SHARE) AS l WHERE " IS_OWN_LANE
    " LOOP\n"
    "            UPDATE @.event SET lane = moved.new_id WHERE lane = moved.old_id;\n"
    "            DELETE FROM @.lane WHERE id = moved.old_id;\n"
    "        END LOOP;\n"
    "    END LOOP;\n"
    "END $$;\n";

/* Runs before such an event is inserted. With the lane 0, the column `record` has the lane's name. The place 0 asks for the
 * trigger at the commit. */
const char lii_pg_sql_begin_submit[] =
    "CREATE OR REPLACE FUNCTION @.begin_submit() RETURNS trigger LANGUAGE plpgsql " LII_PG_AS_OWNER " AS $$\n"
    "DECLARE\n"
    "    provisional bytea;\n"
    "BEGIN\n"
    "    IF EXISTS (SELECT FROM @.host WHERE version < " HAS_TENANTS " AND NOT is_gone) THEN\n"
    "        " REFUSE "    END IF;\n"
    "    IF NEW.lane = 0 THEN\n"
    "        SELECT id INTO NEW.lane FROM @.lane WHERE name = NEW.record FOR KEY SHARE;\n"
    "    END IF;\n"
    "    IF NEW.lane IS NULL THEN\n"
    "        provisional := " OWN_PREFIX " || NEW.record;\n"
    "        SELECT id INTO NEW.lane FROM @.lane WHERE name = provisional;\n"
    "        IF NOT FOUND THEN\n"
    "            INSERT INTO @.lane (name) VALUES (provisional) RETURNING id INTO NEW.lane;\n"
    "        END IF;\n"
    "        PERFORM set_config('lambdainvoke.has_new_lanes', 'on', true);\n"
    "        NEW.place := 0;\n"
    "    END IF;\n"
    "    IF NEW.order_key IS NOT NULL THEN\n"
    "        NEW.due := greatest(NEW.due, 0) + " LII_PG_TEXT_OF(LII_PG_IN_LINE) ";\n"
                                                                                "        NEW.place := 0;\n"
                                                                                "    END IF;\n"
                                                                                "    NEW.record := NULL;\n"
                                                                                "    RETURN NEW;\n"
                                                                                "END $$;\n";

/* Runs at the commit, in the order of the submits. The event is gone if it was a duplicate, and has lost its order key if it
 * was replaced. */
const char lii_pg_sql_end_submit[] =
    "CREATE OR REPLACE FUNCTION @.end_submit() RETURNS trigger LANGUAGE plpgsql " LII_PG_AS_OWNER " AS $$ BEGIN\n"
    "    IF (SELECT oldest FROM @.meta) < " HAS_TENANTS " THEN\n"
    "        IF @.raise_oldest(" HAS_TENANTS ") < " HAS_TENANTS " THEN\n"
    "            " REFUSE "        END IF;\n"
    "    END IF;\n"
    "    IF current_setting('lambdainvoke.has_new_lanes', true) = 'on' THEN\n"
    "        PERFORM @.create_lanes();\n"
    "    END IF;\n"
    "    IF NEW.order_key IS NOT NULL THEN\n"
    "        WITH c AS (INSERT INTO @.order_change (order_key) SELECT int4send(lane) || order_key FROM @.event\n"
    "            WHERE key = NEW.key AND place + 0 = 0 AND order_key || '' IS NOT NULL RETURNING *)\n"
    "        UPDATE @.event e SET order_key = c.order_key, place = c.place FROM c WHERE e.key = NEW.key;\n"
    "    END IF;\n"
    "    RETURN NULL;\n"
    "END $$;\n";

/* Triggers fire in the order of their names, so these come before those of unique keys. */
const char lii_pg_sql_submit_triggers[] =
    "DO $$ BEGIN\n"
    "    DROP TRIGGER IF EXISTS end_submit ON @.event;\n"
    "    CREATE CONSTRAINT TRIGGER end_submit AFTER INSERT ON @.event DEFERRABLE INITIALLY DEFERRED FOR EACH ROW\n"
    "        WHEN (NEW.place = 0) EXECUTE FUNCTION @.end_submit();\n"
    "    DROP TRIGGER IF EXISTS begin_submit ON @.event;\n"
    "    CREATE TRIGGER begin_submit BEFORE INSERT ON @.event FOR EACH ROW\n"
    "        WHEN (NEW.sum IS NULL AND (NEW.lane = 0 OR NEW.order_key IS NOT NULL AND NEW.place IS NULL))\n"
    "        EXECUTE FUNCTION @.begin_submit();\n"
    "END $$;\n"
    "REVOKE ALL ON FUNCTION @.begin_submit, @.end_submit FROM PUBLIC;\n";
