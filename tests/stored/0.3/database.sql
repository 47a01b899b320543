--
-- PostgreSQL database dump
--


-- Dumped from database version 15.18 (Debian 15.18-0+deb12u1)
-- Dumped by pg_dump version 15.18 (Debian 15.18-0+deb12u1)

SET statement_timeout = 0;
SET lock_timeout = 0;
SET idle_in_transaction_session_timeout = 0;
SET client_encoding = 'UTF8';
SET standard_conforming_strings = on;
SELECT pg_catalog.set_config('search_path', '', false);
SET check_function_bodies = false;
SET xmloption = content;
SET client_min_messages = warning;
SET row_security = off;

--
-- Name: lambdainvoke; Type: SCHEMA; Schema: -; Owner: -
--

CREATE SCHEMA lambdainvoke;


--
-- Name: admit_host(); Type: FUNCTION; Schema: lambdainvoke; Owner: -
--

CREATE FUNCTION lambdainvoke.admit_host() RETURNS trigger
    LANGUAGE plpgsql
    AS $$ BEGIN
    IF NEW.version < (SELECT oldest FROM "lambdainvoke".meta FOR SHARE) THEN
        RAISE feature_not_supported USING MESSAGE = 'a newer release of lambdainvoke has upgraded these tables';
    END IF;
    RETURN NEW;
END $$;


--
-- Name: guard_change(bytea[], bytea[], bigint, bigint, bigint, bigint, bigint); Type: FUNCTION; Schema: lambdainvoke; Owner: -
--

CREATE FUNCTION lambdainvoke.guard_change(tabs bytea[], keys bytea[], applied bigint, applied_stamp bigint, own_writer bigint, own_holder bigint, ttl_ms bigint) RETURNS void
    LANGUAGE plpgsql
    AS $$
BEGIN
    PERFORM FROM "lambdainvoke".meta FOR UPDATE;
    IF own_holder <> 0 THEN
        UPDATE "lambdainvoke".change_lock SET expires = clock_timestamp() + ttl_ms * interval '1 millisecond' WHERE id = 1 AND holder = own_holder;
        IF NOT FOUND THEN
            RAISE SQLSTATE 'LI001' USING MESSAGE = 'the lock for changes has expired';
        END IF;
    END IF;
    IF NOT EXISTS (SELECT FROM "lambdainvoke".change WHERE revision = applied AND stamp = applied_stamp) OR EXISTS (SELECT FROM "lambdainvoke".change c
        WHERE revision > applied AND writer <> own_writer AND (c.tab, c.key) IN (SELECT * FROM unnest(tabs, keys))) THEN
        RAISE SQLSTATE 'LI001' USING MESSAGE = 'another server has changed this setting';
    END IF;
    PERFORM set_config('lambdainvoke.writer', own_writer::text, true);
END $$;


--
-- Name: log_change(); Type: FUNCTION; Schema: lambdainvoke; Owner: -
--

CREATE FUNCTION lambdainvoke.log_change() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    number bigint;
BEGIN
    PERFORM FROM "lambdainvoke".meta FOR UPDATE;
    SELECT coalesce(max(revision), 0) + 1 INTO number FROM "lambdainvoke".change;
    INSERT INTO "lambdainvoke".change (revision, tab, key, writer) VALUES (number, coalesce(NEW.tab, OLD.tab), coalesce(NEW.key, OLD.key),
        coalesce(nullif(current_setting('lambdainvoke.writer', true), '')::bigint, 0));
    DELETE FROM "lambdainvoke".change WHERE revision = number - 10000;
    RETURN NULL;
END $$;


--
-- Name: message_head(bytea, bytea); Type: FUNCTION; Schema: lambdainvoke; Owner: -
--

CREATE FUNCTION lambdainvoke.message_head(q bytea, g bytea) RETURNS void
    LANGUAGE plpgsql
    AS $$
DECLARE
    head record;
    m record;
    at_ms bigint;
BEGIN
    SELECT ctid, key, ready, visible, receipt INTO head FROM "lambdainvoke".message WHERE queue = q AND grp = g ORDER BY key LIMIT 1;
    IF NOT FOUND THEN
        RETURN;
    END IF;
    at_ms := head.visible;
    IF head.receipt IS NOT NULL THEN
        FOR m IN SELECT visible, receipt FROM "lambdainvoke".message WHERE queue = q AND grp = g AND key > head.key ORDER BY key LOOP
            EXIT WHEN m.receipt IS NULL;
            at_ms := greatest(at_ms, m.visible);
        END LOOP;
    END IF;
    IF head.ready IS DISTINCT FROM at_ms THEN
        UPDATE "lambdainvoke".message SET ready = at_ms WHERE ctid = head.ctid;
    END IF;
END $$;


--
-- Name: message_lock(bytea[]); Type: FUNCTION; Schema: lambdainvoke; Owner: -
--

CREATE FUNCTION lambdainvoke.message_lock(queues bytea[]) RETURNS void
    LANGUAGE plpgsql
    AS $$
DECLARE
    q bytea;
BEGIN
    FOR q IN SELECT DISTINCT name FROM unnest(queues) AS name WHERE name LIKE '%.fifo' ORDER BY name LOOP
        PERFORM pg_advisory_xact_lock(1279347018, hashtext('"lambdainvoke"' || encode(q, 'escape')));
    END LOOP;
END $$;


SET default_tablespace = '';

SET default_table_access_method = heap;

--
-- Name: message; Type: TABLE; Schema: lambdainvoke; Owner: -
--

CREATE TABLE lambdainvoke.message (
    key bigint NOT NULL,
    sent bigint NOT NULL,
    visible bigint NOT NULL,
    ready bigint,
    first_received bigint DEFAULT 0 NOT NULL,
    id uuid NOT NULL,
    receives integer DEFAULT 0 NOT NULL,
    earlier integer DEFAULT 0 NOT NULL,
    host integer DEFAULT 0 NOT NULL,
    is_uncounted boolean DEFAULT false NOT NULL,
    queue bytea NOT NULL,
    grp bytea DEFAULT '\x'::bytea NOT NULL,
    receipt bytea,
    source bytea DEFAULT '\x'::bytea NOT NULL,
    data bytea NOT NULL
)
WITH (autovacuum_vacuum_scale_factor='0', autovacuum_vacuum_threshold='100000');


--
-- Name: message_receive(bytea, bigint, bigint, bigint, bigint, bigint, bigint, bigint, bytea, bytea, bigint); Type: FUNCTION; Schema: lambdainvoke; Owner: -
--

CREATE FUNCTION lambdainvoke.message_receive(q bytea, most bigint, now_ms bigint, until_ms bigint, shown_ms bigint, by_host bigint, expired_ms bigint, most_receives bigint, dead bytea, arn bytea, from_ms bigint) RETURNS SETOF lambdainvoke.message
    LANGUAGE plpgsql
    AS $$
DECLARE
    nonce bytea := substring(uuid_send(gen_random_uuid()) FROM 9);
    good tid[];
    expired tid[];
    failed tid[];
BEGIN
    FOR round IN 1..100 LOOP
        SELECT array_agg(ctid) FILTER (WHERE sent >= expired_ms AND n < most_receives), array_agg(ctid) FILTER (WHERE sent < expired_ms),
            array_agg(ctid) FILTER (WHERE sent >= expired_ms AND n >= most_receives) INTO good, expired, failed
            FROM (SELECT ctid, sent, receives - earlier AS n FROM "lambdainvoke".message WHERE queue = q AND ready >= from_ms AND ready <= now_ms
            ORDER BY ready, key LIMIT most FOR UPDATE SKIP LOCKED) AS m;
        IF expired IS NOT NULL OR failed IS NOT NULL THEN
            PERFORM "lambdainvoke".message_remove(q, expired, NULL, arn, now_ms, shown_ms), "lambdainvoke".message_remove(q, failed, dead, arn, now_ms, shown_ms);
        ELSIF good IS NULL THEN
            EXIT WHEN from_ms = 0;
            from_ms := 0;
        END IF;
        IF good IS NOT NULL THEN
            RETURN QUERY UPDATE "lambdainvoke".message SET visible = until_ms, ready = CASE WHEN ready IS NOT NULL THEN until_ms END, receives = receives + 1,
                first_received = CASE first_received WHEN 0 THEN now_ms ELSE first_received END, host = by_host,
                is_uncounted = false, receipt = int8send(key) || nonce || q WHERE ctid = ANY(good) RETURNING *;
            EXIT;
        END IF;
    END LOOP;
END $$;


--
-- Name: message_receive_fifo(bytea, bigint, bigint, bigint, bigint, bigint, bigint, bigint, bytea, bytea, bigint); Type: FUNCTION; Schema: lambdainvoke; Owner: -
--

CREATE FUNCTION lambdainvoke.message_receive_fifo(q bytea, most bigint, now_ms bigint, until_ms bigint, shown_ms bigint, by_host bigint, expired_ms bigint, most_receives bigint, dead bytea, arn bytea, from_ms bigint) RETURNS SETOF lambdainvoke.message
    LANGUAGE plpgsql
    AS $$
DECLARE
    nonce bytea := substring(uuid_send(gen_random_uuid()) FROM 9);
    n bigint := 0;
    g bytea;
    m record;
BEGIN
    FOR round IN 1..100 LOOP
        EXIT WHEN n > 0 OR (SELECT key FROM "lambdainvoke".message WHERE queue = q AND ready <= now_ms ORDER BY ready LIMIT 1) IS NULL;
        PERFORM "lambdainvoke".message_lock(ARRAY[q, dead]);
        FOR g IN SELECT grp FROM "lambdainvoke".message WHERE queue = q AND ready <= now_ms ORDER BY ready, key LIMIT most LOOP
            FOR m IN SELECT key, visible FROM "lambdainvoke".message WHERE queue = q AND grp = g ORDER BY key LIMIT most - n LOOP
                EXIT WHEN m.visible > now_ms;
                RETURN QUERY UPDATE "lambdainvoke".message SET visible = until_ms, ready = CASE WHEN ready IS NOT NULL THEN until_ms END, receives = receives + 1,
                first_received = CASE first_received WHEN 0 THEN now_ms ELSE first_received END, host = by_host,
                is_uncounted = false, receipt = int8send(key) || nonce || q
                    WHERE queue = q AND grp = g AND key = m.key AND sent >= expired_ms AND receives - earlier < most_receives RETURNING *;
                IF FOUND THEN
                    n := n + 1;
                ELSE
                    PERFORM "lambdainvoke".message_remove(q, ARRAY[ctid], CASE WHEN sent >= expired_ms THEN dead END, arn, now_ms, shown_ms)
                        FROM "lambdainvoke".message WHERE queue = q AND grp = g AND key = m.key;
                END IF;
            END LOOP;
            EXIT WHEN n = most;
        END LOOP;
    END LOOP;
END $$;


--
-- Name: message_remove(bytea, tid[], bytea, bytea, bigint, bigint); Type: FUNCTION; Schema: lambdainvoke; Owner: -
--

CREATE FUNCTION lambdainvoke.message_remove(q bytea, tids tid[], target bytea, origin bytea, now_ms bigint, shown_ms bigint) RETURNS bigint
    LANGUAGE plpgsql
    AS $$
DECLARE
    groups bytea[];
    n bigint;
    is_new boolean := origin = '';
BEGIN
    WITH d AS (DELETE FROM "lambdainvoke".message WHERE ctid = ANY(tids) RETURNING *),
    i AS (INSERT INTO "lambdainvoke".message (queue, grp, id, sent, visible, ready, receives, earlier, first_received, source, data)
        SELECT target, grp, CASE WHEN is_new THEN gen_random_uuid() ELSE id END, CASE WHEN is_new OR grp <> '' THEN now_ms ELSE sent END,
        shown_ms, CASE grp WHEN '' THEN shown_ms END, CASE WHEN is_new THEN 0 ELSE receives END, CASE WHEN is_new THEN 0 ELSE receives END,
        CASE WHEN is_new THEN 0 ELSE first_received END, origin, data FROM d WHERE target IS NOT NULL ORDER BY key)
    SELECT count(*), array_agg(DISTINCT grp) FILTER (WHERE grp <> '') INTO n, groups FROM d;
    PERFORM "lambdainvoke".message_head(q, g), "lambdainvoke".message_head(target, g) FROM unnest(groups) AS g;
    RETURN n;
END $$;


--
-- Name: message_send(bytea[], bytea[], uuid[], bigint[], bigint[], bytea[], bytea[], bytea[], bigint, boolean); Type: FUNCTION; Schema: lambdainvoke; Owner: -
--

CREATE FUNCTION lambdainvoke.message_send(locks bytea[], queues bytea[], ids uuid[], sents bigint[], visibles bigint[], datas bytea[], groups bytea[], names bytea[], interval_ms bigint, is_repeated boolean, OUT first_key bigint, OUT first_id uuid) RETURNS SETOF record
    LANGUAGE plpgsql
    AS $$
DECLARE
    m record;
BEGIN
    PERFORM "lambdainvoke".message_lock(locks);
    FOR m IN SELECT * FROM unnest(queues, ids, sents, visibles, datas, groups, names) AS m (queue, id, sent, visible, data, grp, name) LOOP
        SELECT key, id INTO first_key, first_id FROM "lambdainvoke".deduplication WHERE queue = m.queue AND name = m.name AND sent > m.sent - interval_ms;
        IF NOT FOUND AND NOT is_repeated THEN
            INSERT INTO "lambdainvoke".message (queue, grp, id, sent, visible, ready, data) VALUES (m.queue, m.grp, m.id, m.sent, m.visible,
                CASE WHEN (SELECT key FROM "lambdainvoke".message WHERE queue = m.queue AND grp = m.grp ORDER BY key DESC LIMIT 1) IS NULL THEN m.visible END,
                m.data) RETURNING key, id INTO first_key, first_id;
            IF m.name <> '' THEN
                INSERT INTO "lambdainvoke".deduplication VALUES (first_key, m.sent, m.id, m.queue, m.name)
                    ON CONFLICT (queue, name) DO UPDATE SET key = excluded.key, sent = excluded.sent, id = excluded.id;
            END IF;
        END IF;
        RETURN NEXT;
    END LOOP;
END $$;


--
-- Name: message_settle(bytea[], bytea[], bigint[], bigint[]); Type: FUNCTION; Schema: lambdainvoke; Owner: -
--

CREATE FUNCTION lambdainvoke.message_settle(deleted bytea[], hidden bytea[], times bigint[], hosts bigint[]) RETURNS SETOF bytea
    LANGUAGE plpgsql
    AS $$
DECLARE
    c record;
    m record;
BEGIN
    PERFORM "lambdainvoke".message_lock(ARRAY(SELECT substring(r FROM 17) FROM unnest(deleted || hidden) AS r WHERE r LIKE '%.fifo'));
    FOR c IN SELECT * FROM unnest(hidden, times, hosts) AS c (receipt, visible, host) LOOP
        IF c.visible = 0 THEN
            UPDATE "lambdainvoke".message SET is_uncounted = true, receives = receives - 1,
                first_received = CASE receives WHEN 1 THEN 0 ELSE first_received END WHERE receipt = c.receipt AND NOT is_uncounted;
            CONTINUE;
        END IF;
        UPDATE "lambdainvoke".message SET visible = c.visible, ready = CASE WHEN ready IS NOT NULL THEN c.visible END, host = c.host
            WHERE receipt = c.receipt RETURNING queue, grp INTO m;
        CONTINUE WHEN NOT FOUND;
        RETURN NEXT c.receipt;
        IF m.grp <> '' THEN
            PERFORM "lambdainvoke".message_head(m.queue, m.grp);
        END IF;
    END LOOP;
    FOR m IN WITH d AS (DELETE FROM "lambdainvoke".message WHERE receipt = ANY(deleted) RETURNING queue, grp, receipt)
        SELECT queue, grp, array_agg(receipt) AS receipts FROM d GROUP BY queue, grp LOOP
        RETURN QUERY SELECT unnest(m.receipts);
        IF m.grp <> '' THEN
            PERFORM "lambdainvoke".message_head(m.queue, m.grp);
        END IF;
    END LOOP;
END $$;


--
-- Name: raise_oldest(integer); Type: FUNCTION; Schema: lambdainvoke; Owner: -
--

CREATE FUNCTION lambdainvoke.raise_oldest(wanted integer) RETURNS integer
    LANGUAGE plpgsql
    AS $$ BEGIN
    PERFORM FROM "lambdainvoke".meta WHERE oldest < wanted AND NOT EXISTS (SELECT FROM "lambdainvoke".host WHERE version < wanted AND NOT is_gone) FOR UPDATE;
    IF FOUND THEN
        UPDATE "lambdainvoke".meta SET oldest = wanted WHERE NOT EXISTS (SELECT FROM "lambdainvoke".host WHERE version < wanted AND NOT is_gone);
    END IF;
    RETURN (SELECT oldest FROM "lambdainvoke".meta);
END $$;


--
-- Name: submit(text, json, interval); Type: FUNCTION; Schema: lambdainvoke; Owner: -
--

CREATE FUNCTION lambdainvoke.submit(function text, payload json, delay interval DEFAULT '00:00:00'::interval) RETURNS uuid
    LANGUAGE plpgsql
    AS $_X$
DECLARE
    number integer;
    made uuid := gen_random_uuid();
    now_ms bigint := extract(epoch FROM clock_timestamp()) * 1000;
BEGIN
    IF function !~ '^[a-zA-Z0-9_-]{1,64}(:[a-zA-Z0-9$_-]{1,128})?$' THEN
        RAISE invalid_parameter_value USING MESSAGE = format('%L is not NAME or NAME:QUALIFIER of a function', left(function, 200));
    END IF;
    IF octet_length(payload::text) > 1048576 THEN
        RAISE program_limit_exceeded USING MESSAGE = 'the payload of an event has at most 1048576 bytes';
    END IF;
    SELECT id INTO number FROM "lambdainvoke".lane WHERE name = convert_to(function, 'UTF8');
    IF number IS NULL THEN
        INSERT INTO "lambdainvoke".lane (name) VALUES (convert_to(function, 'UTF8'))
            ON CONFLICT (name) DO UPDATE SET name = excluded.name RETURNING id INTO number;
    END IF;
    INSERT INTO "lambdainvoke".event (lane, id, accepted, due, payload)
        VALUES (number, made, now_ms, now_ms + extract(epoch FROM delay) * 1000, convert_to(payload::text, 'UTF8'));
    RETURN made;
END $_X$;


--
-- Name: aside; Type: TABLE; Schema: lambdainvoke; Owner: -
--

CREATE TABLE lambdainvoke.aside (
    key bigint NOT NULL,
    due bigint NOT NULL,
    accepted bigint NOT NULL,
    lease bigint NOT NULL,
    lane integer NOT NULL,
    throttles integer NOT NULL,
    id uuid NOT NULL,
    sum bigint,
    starts smallint NOT NULL,
    failures smallint NOT NULL,
    lost smallint NOT NULL,
    outcome smallint NOT NULL,
    is_entered boolean NOT NULL,
    payload bytea NOT NULL,
    tail bytea,
    record bytea,
    at timestamp with time zone DEFAULT now() NOT NULL
);


--
-- Name: batch; Type: TABLE; Schema: lambdainvoke; Owner: -
--

CREATE TABLE lambdainvoke.batch (
    id integer NOT NULL,
    number bigint DEFAULT 0 NOT NULL,
    looked_up bigint DEFAULT 0 NOT NULL,
    host integer,
    at timestamp with time zone DEFAULT now() NOT NULL
)
WITH (fillfactor='50');


--
-- Name: batch_id_seq; Type: SEQUENCE; Schema: lambdainvoke; Owner: -
--

ALTER TABLE lambdainvoke.batch ALTER COLUMN id ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME lambdainvoke.batch_id_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);


--
-- Name: change; Type: TABLE; Schema: lambdainvoke; Owner: -
--

CREATE TABLE lambdainvoke.change (
    revision bigint NOT NULL,
    tab bytea,
    key bytea,
    writer bigint DEFAULT 0 NOT NULL,
    stamp bigint DEFAULT (EXTRACT(epoch FROM clock_timestamp()) * (1000000)::numeric) NOT NULL
);


--
-- Name: change_lock; Type: TABLE; Schema: lambdainvoke; Owner: -
--

CREATE TABLE lambdainvoke.change_lock (
    id integer NOT NULL,
    holder bigint DEFAULT 0 NOT NULL,
    expires timestamp with time zone DEFAULT now() NOT NULL,
    waiters bigint[] DEFAULT '{}'::bigint[] NOT NULL
);


--
-- Name: event; Type: TABLE; Schema: lambdainvoke; Owner: -
--

CREATE TABLE lambdainvoke.event (
    key bigint NOT NULL,
    due bigint NOT NULL,
    accepted bigint NOT NULL,
    lease bigint DEFAULT 0 NOT NULL,
    lane integer NOT NULL,
    throttles integer DEFAULT 0 NOT NULL,
    id uuid NOT NULL,
    sum bigint,
    starts smallint DEFAULT 0 NOT NULL,
    failures smallint DEFAULT 0 NOT NULL,
    lost smallint DEFAULT 0 NOT NULL,
    outcome smallint DEFAULT 0 NOT NULL,
    is_entered boolean DEFAULT false NOT NULL,
    payload bytea NOT NULL,
    tail bytea,
    record bytea
)
WITH (fillfactor='50', autovacuum_vacuum_scale_factor='0', autovacuum_vacuum_threshold='100000');


--
-- Name: host; Type: TABLE; Schema: lambdainvoke; Owner: -
--

CREATE TABLE lambdainvoke.host (
    id integer NOT NULL,
    name text NOT NULL,
    place text NOT NULL,
    beat bigint DEFAULT 0 NOT NULL,
    is_gone boolean DEFAULT false NOT NULL,
    started timestamp with time zone DEFAULT now() NOT NULL,
    ended timestamp with time zone,
    is_leaving boolean DEFAULT false NOT NULL,
    running json DEFAULT '{}'::json NOT NULL,
    version integer DEFAULT 2 NOT NULL
)
WITH (fillfactor='50');


--
-- Name: cluster; Type: VIEW; Schema: lambdainvoke; Owner: -
--

CREATE VIEW lambdainvoke.cluster AS
 SELECT h.name,
    h.place,
    h.started,
    ( SELECT count(*) AS count
           FROM lambdainvoke.event e
          WHERE ((e.lease >> 40) = h.id)) AS running
   FROM lambdainvoke.host h
  WHERE (NOT h.is_gone)
  ORDER BY h.id;


--
-- Name: credit; Type: TABLE; Schema: lambdainvoke; Owner: -
--

CREATE TABLE lambdainvoke.credit (
    function bytea NOT NULL,
    number integer NOT NULL,
    host integer DEFAULT 0 NOT NULL,
    timeout_ms bigint DEFAULT 0 NOT NULL,
    wanted timestamp with time zone,
    wanted_by integer
)
WITH (fillfactor='50');


--
-- Name: deduplication; Type: TABLE; Schema: lambdainvoke; Owner: -
--

CREATE TABLE lambdainvoke.deduplication (
    key bigint NOT NULL,
    sent bigint NOT NULL,
    id uuid NOT NULL,
    queue bytea NOT NULL,
    name bytea NOT NULL
);


--
-- Name: event_key_seq; Type: SEQUENCE; Schema: lambdainvoke; Owner: -
--

ALTER TABLE lambdainvoke.event ALTER COLUMN key ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME lambdainvoke.event_key_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);


--
-- Name: host_id_seq; Type: SEQUENCE; Schema: lambdainvoke; Owner: -
--

ALTER TABLE lambdainvoke.host ALTER COLUMN id ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME lambdainvoke.host_id_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);


--
-- Name: idempotency; Type: TABLE; Schema: lambdainvoke; Owner: -
--

CREATE TABLE lambdainvoke.idempotency (
    lane integer NOT NULL,
    key bytea NOT NULL,
    id uuid NOT NULL,
    accepted bigint NOT NULL
);


--
-- Name: lane; Type: TABLE; Schema: lambdainvoke; Owner: -
--

CREATE TABLE lambdainvoke.lane (
    id integer NOT NULL,
    name bytea NOT NULL
);


--
-- Name: lane_id_seq; Type: SEQUENCE; Schema: lambdainvoke; Owner: -
--

ALTER TABLE lambdainvoke.lane ALTER COLUMN id ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME lambdainvoke.lane_id_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);


--
-- Name: message_key_seq; Type: SEQUENCE; Schema: lambdainvoke; Owner: -
--

ALTER TABLE lambdainvoke.message ALTER COLUMN key ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME lambdainvoke.message_key_seq
    START WITH 10000000000000000
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);


--
-- Name: meta; Type: TABLE; Schema: lambdainvoke; Owner: -
--

CREATE TABLE lambdainvoke.meta (
    application text NOT NULL,
    version integer NOT NULL,
    changed bigint DEFAULT 0 NOT NULL,
    oldest integer DEFAULT 1 NOT NULL
);


--
-- Name: reader; Type: TABLE; Schema: lambdainvoke; Owner: -
--

CREATE TABLE lambdainvoke.reader (
    mapping bytea NOT NULL,
    host integer NOT NULL
);


--
-- Name: setting; Type: TABLE; Schema: lambdainvoke; Owner: -
--

CREATE TABLE lambdainvoke.setting (
    tab bytea NOT NULL,
    key bytea NOT NULL,
    owner integer DEFAULT 0 NOT NULL,
    value bytea,
    changed bigint DEFAULT 0 NOT NULL,
    changed_by integer DEFAULT 0 NOT NULL
);


--
-- Data for Name: aside; Type: TABLE DATA; Schema: lambdainvoke; Owner: -
--

COPY lambdainvoke.aside (key, due, accepted, lease, lane, throttles, id, sum, starts, failures, lost, outcome, is_entered, payload, tail, record, at) FROM stdin;
\.


--
-- Data for Name: batch; Type: TABLE DATA; Schema: lambdainvoke; Owner: -
--

COPY lambdainvoke.batch (id, number, looked_up, host, at) FROM stdin;
1	54	0	1	2026-12-26 16:55:15.395027+00
\.


--
-- Data for Name: change; Type: TABLE DATA; Schema: lambdainvoke; Owner: -
--

COPY lambdainvoke.change (revision, tab, key, writer, stamp) FROM stdin;
0	\N	\N	0	1798304114939370
1	\\x66756e6374696f6e	\\x6e6f7465	1	1798304115074158
2	\\x66756e6374696f6e	\\x736c65657073	1	1798304115079808
3	\\x66756e6374696f6e	\\x61736b73	1	1798304115087854
4	\\x66756e6374696f6e	\\x6b657074	1	1798304115103510
5	\\x66756e6374696f6e	\\x72656d6f766564	1	1798304115107573
6	\\x66756e6374696f6e	\\x7a6970	1	1798304115172067
7	\\x66756e6374696f6e	\\x7a6970	1	1798304115173425
8	\\x66756e6374696f6e	\\x7a6970	1	1798304115174320
9	\\x76657273696f6e	\\x7a69703a31	1	1798304115174383
10	\\x66756e6374696f6e	\\x7a6970	1	1798304115189013
11	\\x66756e6374696f6e	\\x7a6970	1	1798304115206400
12	\\x616c696173	\\x7a69703a6c697665	1	1798304115223124
13	\\x66756e6374696f6e	\\x7a6970	1	1798304115231706
14	\\x6c6f63616c2d7175657565	\\x6a6f6273	1	1798304115240525
15	\\x6d617070696e67	\\x34316132366537622d383864632d343466662d396463632d346565346533656333316436	1	1798304115243588
16	\\x6c6f63616c2d7175657565	\\x6f7264657265642e6669666f	1	1798304115250598
17	\\x6d617070696e67	\\x66393962633236342d666536392d346539332d626231612d323566303839653338613534	1	1798304115255652
18	\\x66756e6374696f6e	\\x6e6f7465	1	1798304115389021
\.


--
-- Data for Name: change_lock; Type: TABLE DATA; Schema: lambdainvoke; Owner: -
--

COPY lambdainvoke.change_lock (id, holder, expires, waiters) FROM stdin;
1	0	2026-12-26 16:55:15.61493+00	{}
\.


--
-- Data for Name: credit; Type: TABLE DATA; Schema: lambdainvoke; Owner: -
--

COPY lambdainvoke.credit (function, number, host, timeout_ms, wanted, wanted_by) FROM stdin;
\.


--
-- Data for Name: deduplication; Type: TABLE DATA; Schema: lambdainvoke; Owner: -
--

COPY lambdainvoke.deduplication (key, sent, id, queue, name) FROM stdin;
10000000000000001	1767225600000	dffa3e6c-abc5-4d4c-8c6c-68bd3736466d	\\x6f7264657265642e6669666f	\\x30
10000000000000003	1767225600000	731d6349-a06b-4655-9ada-29e1a1ab3175	\\x6f7264657265642e6669666f	\\x31
10000000000000005	1767225600000	faa2a025-dfc0-4445-b249-dc70b0153c1c	\\x6f7264657265642e6669666f	\\x32
\.


--
-- Data for Name: event; Type: TABLE DATA; Schema: lambdainvoke; Owner: -
--

COPY lambdainvoke.event (key, due, accepted, lease, lane, throttles, id, sum, starts, failures, lost, outcome, is_entered, payload, tail, record) FROM stdin;
1	1768435200000	1767225600000	0	1	0	019b76da-a800-7188-bdfc-bece1915cc29	3329332544	1	254	0	0	f	\\x7b7d	\\x0100000028000000526f6f743d312d36393535623930302d393336666438383835313230343832343931363966373062	\N
2	1798848000000	1767225600000	0	2	0	019b76da-a800-70b3-9ae9-d1299e8da1ea	4123566810	1	254	0	0	f	\\x7b7d	\\x0100000028000000526f6f743d312d36393535623930302d313664356438323266656637343533303832383061393532	\N
3	1767225600000	1767225600000	0	3	0	c5f91bf5-0a13-4c21-b9a4-fbe00c23c6b0	2167068199	0	0	0	0	f	\\x226576656e7422	\N	\N
\.


--
-- Data for Name: host; Type: TABLE DATA; Schema: lambdainvoke; Owner: -
--

COPY lambdainvoke.host (id, name, place, beat, is_gone, started, ended, is_leaving, running, version) FROM stdin;
1	released	vm 17040	1	t	2026-12-26 16:55:15.03223+00	2026-12-26 16:55:15.491945+00	f	{}	3
\.


--
-- Data for Name: idempotency; Type: TABLE DATA; Schema: lambdainvoke; Owner: -
--

COPY lambdainvoke.idempotency (lane, key, id, accepted) FROM stdin;
\.


--
-- Data for Name: lane; Type: TABLE DATA; Schema: lambdainvoke; Owner: -
--

COPY lambdainvoke.lane (id, name) FROM stdin;
1	\\x736c656570733a244c4154455354
2	\\x61736b733a244c4154455354
3	\\x6e6f7465
\.


--
-- Data for Name: message; Type: TABLE DATA; Schema: lambdainvoke; Owner: -
--

COPY lambdainvoke.message (key, sent, visible, ready, first_received, id, receives, earlier, host, is_uncounted, queue, grp, receipt, source, data) FROM stdin;
10000000000000000	1767225600000	1767225598000	1767225598000	0	d72af440-97bc-4bad-8fdf-95903b27a7e4	0	0	0	f	\\x6a6f6273	\\x	\N	\\x	\\xd72af44097bc4bad8fdf95903b27a7e400a8da769b01000005000000000000006a6f62203000010000000000000061000600000000000000537472696e67000200000000000000c39f00
10000000000000001	1767225600000	1767225598000	1767225598000	0	dffa3e6c-abc5-4d4c-8c6c-68bd3736466d	0	0	0	f	\\x6f7264657265642e6669666f	\\x67	\N	\\x	\\xdffa3e6cabc54d4c8c6c68bd3736466d00a8da769b01000006000000000000006c696e652030000e0000000000000053657175656e63654e756d62657200060000000000000053797374656d0014000000000000003030303030303030303030303030303030303030000e000000000000004d65737361676547726f7570496400060000000000000053797374656d000100000000000000670016000000000000004d65737361676544656475706c69636174696f6e496400060000000000000053797374656d0001000000000000003000
10000000000000002	1767225600000	1767225598000	1767225598000	0	7c645273-2ed2-40f9-8620-ebe50fca8de6	0	0	0	f	\\x6a6f6273	\\x	\N	\\x	\\x7c6452732ed240f98620ebe50fca8de600a8da769b01000005000000000000006a6f62203100010000000000000061000600000000000000537472696e67000200000000000000c39f00
10000000000000003	1767225600000	1767225598000	\N	0	731d6349-a06b-4655-9ada-29e1a1ab3175	0	0	0	f	\\x6f7264657265642e6669666f	\\x67	\N	\\x	\\x731d6349a06b46559ada29e1a1ab317500a8da769b01000006000000000000006c696e652031000e0000000000000053657175656e63654e756d62657200060000000000000053797374656d0014000000000000003030303030303030303030303030303030303030000e000000000000004d65737361676547726f7570496400060000000000000053797374656d000100000000000000670016000000000000004d65737361676544656475706c69636174696f6e496400060000000000000053797374656d0001000000000000003100
10000000000000004	1767225600000	1767225598000	1767225598000	0	9221c876-f21c-42f3-b33e-96c72f8d1851	0	0	0	f	\\x6a6f6273	\\x	\N	\\x	\\x9221c876f21c42f3b33e96c72f8d185100a8da769b01000005000000000000006a6f62203200010000000000000061000600000000000000537472696e67000200000000000000c39f00
10000000000000005	1767225600000	1767225598000	\N	0	faa2a025-dfc0-4445-b249-dc70b0153c1c	0	0	0	f	\\x6f7264657265642e6669666f	\\x67	\N	\\x	\\xfaa2a025dfc04445b249dc70b0153c1c00a8da769b01000006000000000000006c696e652032000e0000000000000053657175656e63654e756d62657200060000000000000053797374656d0014000000000000003030303030303030303030303030303030303030000e000000000000004d65737361676547726f7570496400060000000000000053797374656d000100000000000000670016000000000000004d65737361676544656475706c69636174696f6e496400060000000000000053797374656d0001000000000000003200
\.


--
-- Data for Name: meta; Type: TABLE DATA; Schema: lambdainvoke; Owner: -
--

COPY lambdainvoke.meta (application, version, changed, oldest) FROM stdin;
lambdainvoke	3	0	3
\.


--
-- Data for Name: reader; Type: TABLE DATA; Schema: lambdainvoke; Owner: -
--

COPY lambdainvoke.reader (mapping, host) FROM stdin;
\.


--
-- Data for Name: setting; Type: TABLE DATA; Schema: lambdainvoke; Owner: -
--

COPY lambdainvoke.setting (tab, key, owner, value, changed, changed_by) FROM stdin;
\\x66756e6374696f6e	\\x736c65657073	0	\\x7b2262696e64696e67223a22633a736c65657073222c226465736372697074696f6e223a22222c22646561644c6574746572223a22222c2274696d656f75744d73223a333030302c226d656d6f72794d62223a3132382c2272756e4f6e223a312c22666c616773223a322c226465636c61726564223a323137313739353836312c226c6f6767696e67223a302c227265736572766564223a2d312c227265766973696f6e223a2263666661656531372d343436642d346339382d626339612d356166383161366630306231222c226d6f6469666965644d73223a313736373232353630303030302c227075626c6973686564223a302c2267656e65726174696f6e223a312c22706175736564223a302c22616c6c6f77734c6f6f70223a307d	0	1
\\x66756e6374696f6e	\\x61736b73	0	\\x7b2262696e64696e67223a22633a61736b73222c226465736372697074696f6e223a22222c22646561644c6574746572223a22222c2274696d656f75744d73223a333030302c226d656d6f72794d62223a3132382c2272756e4f6e223a312c22666c616773223a322c226465636c61726564223a323137313739353836312c226c6f6767696e67223a302c227265736572766564223a2d312c227265766973696f6e223a2238303463343938312d303531332d346163642d623937622d313262356132313066373563222c226d6f6469666965644d73223a313736373232353630303030302c227075626c6973686564223a302c2267656e65726174696f6e223a312c22706175736564223a302c22616c6c6f77734c6f6f70223a307d	0	1
\\x7061636b616765	\\x325275514d61672d4655343534465774322d4158387641677746714f6b656f4e794f68446b4d6265482d592e7a69702f30	0	\\x504b03041400000000000000210016976d97200100002001000009000000626f6f74737472617023212f62696e2f73680a6170693d687474703a2f2f244157535f4c414d4244415f52554e54494d455f4150492f323031382d30362d30312f72756e74696d652f696e766f636174696f6e0a7768696c652069643d24286375726c202d7366202d6f202f6465762f6e756c6c202d44202d2022246170692f6e65787422207c207472202d6420275c7227207c20736564202d6e2027732f5e6c616d6264612d72756e74696d652d6177732d726571756573742d69643a202f2f49702729202626205b202d6e202224696422205d3b20646f0a202020206375726c202d73202d6f202f6465762f6e756c6c202d6420225c22434f4445202428776f726429202453544147455c22222022246170692f2469642f726573706f6e7365220a646f6e650a504b030414000000000000002100845e275642000000420000000e00000073616d636f6e6669672e746f6d6c76657273696f6e203d20302e310a5b64656661756c742e6465706c6f792e706172616d65746572735d0a737461636b5f6e616d65203d202272656c6561736564220a504b0304140000000000000021003cae200570010000700100000d00000074656d706c6174652e6a736f6e7b225472616e73666f726d223a20224157533a3a5365727665726c6573732d323031362d31302d3331222c20225265736f7572636573223a207b226b657074223a207b2254797065223a20224157533a3a5365727665726c6573733a3a46756e6374696f6e222c202250726f70657274696573223a207b2252756e74696d65223a202270726f76696465642e616c32303233222c202248616e646c6572223a20226e6f6e65222c2022436f6465557269223a20222e222c202246756e6374696f6e4e616d65223a20226b657074227d7d2c202272656d6f766564223a207b2254797065223a20224157533a3a5365727665726c6573733a3a46756e6374696f6e222c202250726f70657274696573223a207b2252756e74696d65223a202270726f76696465642e616c32303233222c202248616e646c6572223a20226e6f6e65222c2022436f6465557269223a20222e222c202246756e6374696f6e4e616d65223a202272656d6f766564227d7d7d7d504b010214031400000000000000210016976d972001000020010000090000000000000000000000ed8100000000626f6f747374726170504b0102140314000000000000002100845e275642000000420000000e0000000000000000000000a4814701000073616d636f6e6669672e746f6d6c504b01021403140000000000000021003cae200570010000700100000d0000000000000000000000a481b501000074656d706c6174652e6a736f6e504b05060000000003000300ae0000005003000001002e	0	1
\\x7061636b6167652d696e666f	\\x325275514d61672d4655343534465774322d4158387641677746714f6b656f4e794f68446b4d6265482d592e7a6970	0	\\x3130343520312030	0	1
\\x66756e6374696f6e	\\x6b657074	0	\\x7b2262696e64696e67223a2270726f633a222c226465736372697074696f6e223a22222c22646561644c6574746572223a22222c2274696d656f75744d73223a333030302c226d656d6f72794d62223a3132382c2272756e4f6e223a312c22666c616773223a302c226465636c61726564223a323435303233383131322c226c6f6767696e67223a302c2261747472696275746573223a7b2248616e646c6572223a226e6f6e65222c2252756e74696d65223a2270726f76696465642e616c32303233222c22436f6465536861323536223a22325275514d61672b4655343534465774322b4158387641677746714f6b656f4e794f68446b4d6265482b593d222c22436f646553697a65223a313034352c2254656d706c617465436f6465536861323536223a22325275514d61672b4655343534465774322b4158387641677746714f6b656f4e794f68446b4d6265482b593d227d2c227265736572766564223a2d312c227265766973696f6e223a2233306235633730332d666263322d343733302d383032362d333939336431386138323731222c226d6f6469666965644d73223a313736373232353630303030302c227075626c6973686564223a302c2267656e65726174696f6e223a312c22706175736564223a302c22616c6c6f77734c6f6f70223a307d	0	1
\\x66756e6374696f6e	\\x72656d6f766564	0	\\x7b2262696e64696e67223a2270726f633a222c226465736372697074696f6e223a22222c22646561644c6574746572223a22222c2274696d656f75744d73223a333030302c226d656d6f72794d62223a3132382c2272756e4f6e223a312c22666c616773223a302c226465636c61726564223a323435303233383131322c226c6f6767696e67223a302c2261747472696275746573223a7b2248616e646c6572223a226e6f6e65222c2252756e74696d65223a2270726f76696465642e616c32303233222c22436f6465536861323536223a22325275514d61672b4655343534465774322b4158387641677746714f6b656f4e794f68446b4d6265482b593d222c22436f646553697a65223a313034352c2254656d706c617465436f6465536861323536223a22325275514d61672b4655343534465774322b4158387641677746714f6b656f4e794f68446b4d6265482b593d227d2c227265736572766564223a2d312c227265766973696f6e223a2233313730323635382d663130302d343636382d383634342d623235616264306666333138222c226d6f6469666965644d73223a313736373232353630303030302c227075626c6973686564223a302c2267656e65726174696f6e223a312c22706175736564223a302c22616c6c6f77734c6f6f70223a307d	0	1
\\x74656d706c617465	\\x737461636b	0	\\x7b2243726561746546756e6374696f6e206b657074223a7b2243616c6c223a2243726561746546756e6374696f6e222c224c6f676963616c4964223a226b657074222c22436f6465536861323536223a22325275514d61672b4655343534465774322b4158387641677746714f6b656f4e794f68446b4d6265482b593d222c22436f6465223a22325275514d61672b4655343534465774322b4158387641677746714f6b656f4e794f68446b4d6265482b593d222c224465736372697074696f6e223a222e222c22496e707574223a7b2246756e6374696f6e4e616d65223a226b657074222c2248616e646c6572223a226e6f6e65222c2252756e74696d65223a2270726f76696465642e616c32303233227d7d2c2243726561746546756e6374696f6e2072656d6f766564223a7b2243616c6c223a2243726561746546756e6374696f6e222c224c6f676963616c4964223a2272656d6f766564222c22436f6465536861323536223a22325275514d61672b4655343534465774322b4158387641677746714f6b656f4e794f68446b4d6265482b593d222c22436f6465223a22325275514d61672b4655343534465774322b4158387641677746714f6b656f4e794f68446b4d6265482b593d222c224465736372697074696f6e223a222e222c22496e707574223a7b2246756e6374696f6e4e616d65223a2272656d6f766564222c2248616e646c6572223a226e6f6e65222c2252756e74696d65223a2270726f76696465642e616c32303233227d7d7d	0	1
\\x7061636b616765	\\x4c69797642425258446e4a53486548596c45567362695358767a436d7435594334303530654563354c6a4d2e7a69702f30	0	\\x504b030414000000000000002100daa8b5a117000000170000000800000062696e2f776f726423212f62696e2f73680a6563686f206c6179657220310a504b0102140314000000000000002100daa8b5a11700000017000000080000000000000000000000ed810000000062696e2f776f7264504b05060000000001000100360000003d0000000000	0	1
\\x7061636b6167652d696e666f	\\x4c69797642425258446e4a53486548596c45567362695358767a436d7435594334303530654563354c6a4d2e7a6970	0	\\x31333720312030	0	1
\\x6c61796572	\\x776f7264733a30303030303030303031	0	\\x7b224372656174656444617465223a22323032362d30312d30315430303a30303a30302e3030302b30303030222c22436f646553697a65223a3133372c22436f6465536861323536223a224c69797642425258446e4a53486548596c45567362695358767a436d7435594334303530654563354c6a4d3d222c22436f6465556e7a6970706564223a32337d	0	1
\\x7061636b616765	\\x52424c3359526a4f6c654435454f43444c504467454752615441494e5537595042562d79704a73715538732e7a69702f30	0	\\x504b03041400000000000000210019fb988a17000000170000000800000062696e2f776f726423212f62696e2f73680a6563686f206c6179657220320a504b010214031400000000000000210019fb988a1700000017000000080000000000000000000000ed810000000062696e2f776f7264504b05060000000001000100360000003d0000000000	0	1
\\x7061636b6167652d696e666f	\\x52424c3359526a4f6c654435454f43444c504467454752615441494e5537595042562d79704a73715538732e7a6970	0	\\x31333720312030	0	1
\\x6c61796572	\\x776f7264733a30303030303030303032	0	\\x7b224372656174656444617465223a22323032362d30312d30315430303a30303a30302e3030302b30303030222c22436f646553697a65223a3133372c22436f6465536861323536223a2252424c3359526a4f6c654435454f43444c504467454752615441494e5537595042562b79704a73715538733d222c22436f6465556e7a6970706564223a32337d	0	1
\\x7061636b616765	\\x6d7230767159345377356f6a76304d454a6b5a7875774a367473597a314e3539327a7236586845517748302e7a69702f30	0	\\x504b030414000000000000002100fbd7fc421f0100001f01000009000000626f6f74737472617023212f62696e2f73680a6170693d687474703a2f2f244157535f4c414d4244415f52554e54494d455f4150492f323031382d30362d30312f72756e74696d652f696e766f636174696f6e0a7768696c652069643d24286375726c202d7366202d6f202f6465762f6e756c6c202d44202d2022246170692f6e65787422207c207472202d6420275c7227207c20736564202d6e2027732f5e6c616d6264612d72756e74696d652d6177732d726571756573742d69643a202f2f49702729202626205b202d6e202224696422205d3b20646f0a202020206375726c202d73202d6f202f6465762f6e756c6c202d6420225c226f6e65202428776f726429202453544147455c22222022246170692f2469642f726573706f6e7365220a646f6e650a504b0102140314000000000000002100fbd7fc421f0100001f010000090000000000000000000000ed8100000000626f6f747374726170504b0506000000000100010037000000460100000000	0	1
\\x7061636b6167652d696e666f	\\x6d7230767159345377356f6a76304d454a6b5a7875774a367473597a314e3539327a7236586845517748302e7a6970	0	\\x34303320312030	0	1
\\x7061636b6167652d696e666f	\\x39566752746e326c3651775177454c515350594439357949564942535a75756a73506c43706566423937342e7a6970	0	\\x34303320312030	0	1
\\x66756e6374696f6e	\\x6e6f7465	0	\\x7b2262696e64696e67223a22633a6e6f7465222c226465736372697074696f6e223a22222c22646561644c6574746572223a22222c2274696d656f75744d73223a333030302c226d656d6f72794d62223a3132382c2272756e4f6e223a312c22666c616773223a302c226465636c61726564223a323137313739353836312c226c6f6767696e67223a302c227265736572766564223a2d312c227265766973696f6e223a2238393964396635332d613331332d346436652d623239622d363932346662363461356137222c226d6f6469666965644d73223a313736373232353630303030302c227075626c6973686564223a302c2267656e65726174696f6e223a312c22706175736564223a312c22616c6c6f77734c6f6f70223a307d	0	1
\\x76657273696f6e	\\x7a69703a31	0	\\x7b2262696e64696e67223a2270726f633a222c226465736372697074696f6e223a22222c22646561644c6574746572223a22222c2274696d656f75744d73223a36303030302c226d656d6f72794d62223a3132382c2272756e4f6e223a312c22666c616773223a302c226465636c61726564223a323738393537313634342c226c6f6767696e67223a302c2261747472696275746573223a7b2252756e74696d65223a2270726f76696465642e616c32303233222c2248616e646c6572223a226e6f6e65222c22526f6c65223a2261726e3a6177733a69616d3a3a3030303030303030303030303a726f6c652f616e79222c224c6179657273223a5b7b2241726e223a2261726e3a6177733a6c616d6264613a75732d656173742d313a3030303030303030303030303a6c617965723a776f7264733a31222c22436f646553697a65223a3133377d5d2c22456e7669726f6e6d656e74223a7b225661726961626c6573223a7b225354414745223a224bc3b66c6e227d7d2c22436f6465536861323536223a226d7230767159345377356f6a76304d454a6b5a7875774a367473597a314e3539327a7236586845517748303d222c22436f646553697a65223a3430337d2c227265766973696f6e223a2239383962343666652d303635642d346161302d383935642d396239306438356536336239222c226d6f6469666965644d73223a313736373232353630303030302c2267656e65726174696f6e223a317d	0	1
\\x7061636b616765	\\x39566752746e326c3651775177454c515350594439357949564942535a75756a73506c43706566423937342e7a69702f30	0	\\x504b03041400000000000000210028d8f9031f0100001f01000009000000626f6f74737472617023212f62696e2f73680a6170693d687474703a2f2f244157535f4c414d4244415f52554e54494d455f4150492f323031382d30362d30312f72756e74696d652f696e766f636174696f6e0a7768696c652069643d24286375726c202d7366202d6f202f6465762f6e756c6c202d44202d2022246170692f6e65787422207c207472202d6420275c7227207c20736564202d6e2027732f5e6c616d6264612d72756e74696d652d6177732d726571756573742d69643a202f2f49702729202626205b202d6e202224696422205d3b20646f0a202020206375726c202d73202d6f202f6465762f6e756c6c202d6420225c2274776f202428776f726429202453544147455c22222022246170692f2469642f726573706f6e7365220a646f6e650a504b010214031400000000000000210028d8f9031f0100001f010000090000000000000000000000ed8100000000626f6f747374726170504b0506000000000100010037000000460100000000	0	1
\\x616c696173	\\x7a69703a6c697665	0	\\x7b2276657273696f6e223a312c226164646974696f6e616c223a302c22776569676874453135223a302c226465736372697074696f6e223a22222c227265766973696f6e223a2263396430303264652d343166362d343730632d623839362d663335633031333337333861227d	0	1
\\x66756e6374696f6e	\\x7a6970	0	\\x7b2262696e64696e67223a2270726f633a222c226465736372697074696f6e223a22222c22646561644c6574746572223a22222c2274696d656f75744d73223a36303030302c226d656d6f72794d62223a3132382c2272756e4f6e223a312c22666c616773223a302c226465636c61726564223a323738393537313634342c226c6f6767696e67223a302c2261747472696275746573223a7b2252756e74696d65223a2270726f76696465642e616c32303233222c2248616e646c6572223a226e6f6e65222c22526f6c65223a2261726e3a6177733a69616d3a3a3030303030303030303030303a726f6c652f616e79222c22456e7669726f6e6d656e74223a7b225661726961626c6573223a7b225354414745223a224bc3b66c6e227d7d2c22436f6465536861323536223a2239566752746e326c3651775177454c515350594439357949564942535a75756a73506c43706566423937343d222c22436f646553697a65223a3430332c224c6179657273223a5b7b2241726e223a2261726e3a6177733a6c616d6264613a75732d656173742d313a3030303030303030303030303a6c617965723a776f7264733a32222c22436f646553697a65223a3133377d5d7d2c227265736572766564223a2d312c227265766973696f6e223a2232376265323235312d383766612d346262382d626362372d303864643634613232326430222c226d6f6469666965644d73223a313736373232353630303030302c227075626c6973686564223a312c2267656e65726174696f6e223a332c22706175736564223a302c22616c6c6f77734c6f6f70223a302c22616e6e6f746174696f6e73223a7b2254616773223a7b227465616d223a2261227d2c2255726c73223a7b22223a7b224964223a226a677779687172746f75696178626b376f65786b776a6f7a6561716579696e73222c224372656174696f6e54696d65223a22323032362d30312d30315430303a30303a30302e3030303030305a222c224175746854797065223a224e4f4e45222c22436f7273223a7b22416c6c6f774f726967696e73223a5b222a225d7d2c224c6173744d6f64696669656454696d65223a22323032362d30312d30315430303a30303a30302e3030303030305a227d7d7d7d	0	1
\\x6c6f63616c2d7175657565	\\x6a6f6273	0	\\x333030303020313030303030302031303438353736203020	0	1
\\x6d617070696e67	\\x34316132366537622d383864632d343466662d396463632d346565346533656333316436	0	\\x7b22736f75726365223a2261726e3a6177733a7371733a75732d656173742d313a3030303030303030303030303a6a6f6273222c2266756e6374696f6e223a226e6f7465222c2266696c74657273223a5b227b5c22626f64795c223a5b7b5c227072656669785c223a5c226a6f625c227d5d7d225d2c2277696e646f775f6d73223a302c2262617463685f73697a65223a322c226d61785f636f6e63757272656e6379223a302c22726573706f6e73655f7479706573223a302c22656e61626c6564223a66616c73652c2273657175656e6365223a312c22637265617465645f6d73223a313736373232353630303030302c226368616e6765645f6d73223a313736373232353630303030307d	0	1
\\x6c6f63616c2d7175657565	\\x6f7264657265642e6669666f	0	\\x333030303020313030303030302031303438353736203020	0	1
\\x6d617070696e67	\\x66393962633236342d666536392d346539332d626231612d323566303839653338613534	0	\\x7b22736f75726365223a2261726e3a6177733a7371733a75732d656173742d313a3030303030303030303030303a6f7264657265642e6669666f222c2266756e6374696f6e223a226e6f7465222c226b696e64223a22737173222c226d6f7265223a7b22706f736974696f6e223a302c22706f736974696f6e5f6d73223a302c226d61785f617474656d707473223a302c226d61785f6167655f6d73223a302c22706172616c6c656c223a312c2269735f68616c76696e67223a307d2c2277696e646f775f6d73223a302c2262617463685f73697a65223a31302c226d61785f636f6e63757272656e6379223a302c22726573706f6e73655f7479706573223a302c22656e61626c6564223a66616c73652c2273657175656e6365223a322c22637265617465645f6d73223a313736373232353630303030302c226368616e6765645f6d73223a313736373232353630303030307d	0	1
\\x64757261626c652d30313962373664612d613830302d373138382d626466632d626563653139313563633239	\\x00000000	0	\\x7f000000450180d0eab6b73300808a8a0f0000010c00000000037b7d000000000029526f6f743d312d36393535623930302d393336666438383835313230343832343931363966373062	0	1
\\x64757261626c65	\\x019b76daa8007188bdfcbece1915cc29	0	\\x0180d0eab6b73300808a8a0f0e00000a07736c656570730100010000000008244c4154455354	0	1
\\x64757261626c652d30313962373664612d613830302d373138382d626466632d626563653139313563633239	\\x00000001	0	\\x7f0000001b0780d0eab6b7330000000000040231076368617267650553746570000000340880d0eab6b733000000010006023107636861726765055374657000187b226964223a393030373139393235343734303939337d	0	1
\\x64757261626c652d30313962373664612d613830302d373138382d626466632d626563653139313563633239	\\x00000003	0	\\x7f0000001f0a80d0eab6b7330080ea4900000004023209636f6f6c2d6f66660557616974	0	1
\\x64757261626c652d30313962373664612d613830302d373138382d626466632d626563653139313563633239	\\x00000004	0	\\x7f000000120680d0eab6b73380d0eab6b7330000000001	0	1
\\x64757261626c652d30313962373664612d613830302d373062332d396165392d643132393965386461316561	\\x00000000	0	\\x7f000000450180d0eab6b73300808a8a0f0000010c00000000037b7d000000000029526f6f743d312d36393535623930302d313664356438323266656637343533303832383061393532	0	1
\\x64757261626c652d30313962373664612d613830302d373062332d396165392d643132393965386461316561	\\x00000001	0	\\x7f0000001b0780d0eab6b7330000000000040231076368617267650553746570000000340880d0eab6b733000000010006023107636861726765055374657000187b226964223a393030373139393235343734303939337d	0	1
\\x64757261626c652d30313962373664612d613830302d373062332d396165392d643132393965386461316561	\\x00000003	0	\\x7f0000003b0d80d0eab6b7330000000000080232077369676e65640943616c6c6261636b00000019415a743232716741634c4f61366445706e6f3268366a493d	0	1
\\x64757261626c65	\\x019b76daa80070b39ae9d1299e8da1ea	0	\\x0180d0eab6b73300808a8a0f0e00010a0561736b730100010000000008244c4154455354	0	1
\\x64757261626c652d30313962373664612d613830302d373062332d396165392d643132393965386461316561	\\x00000004	0	\\x7f000000120680d0eab6b73380d0eab6b7330000000001	0	1
\.


--
-- Name: batch_id_seq; Type: SEQUENCE SET; Schema: lambdainvoke; Owner: -
--

SELECT pg_catalog.setval('lambdainvoke.batch_id_seq', 1, true);


--
-- Name: event_key_seq; Type: SEQUENCE SET; Schema: lambdainvoke; Owner: -
--

SELECT pg_catalog.setval('lambdainvoke.event_key_seq', 3, true);


--
-- Name: host_id_seq; Type: SEQUENCE SET; Schema: lambdainvoke; Owner: -
--

SELECT pg_catalog.setval('lambdainvoke.host_id_seq', 1, true);


--
-- Name: lane_id_seq; Type: SEQUENCE SET; Schema: lambdainvoke; Owner: -
--

SELECT pg_catalog.setval('lambdainvoke.lane_id_seq', 3, true);


--
-- Name: message_key_seq; Type: SEQUENCE SET; Schema: lambdainvoke; Owner: -
--

SELECT pg_catalog.setval('lambdainvoke.message_key_seq', 10000000000000005, true);


--
-- Name: batch batch_pkey; Type: CONSTRAINT; Schema: lambdainvoke; Owner: -
--

ALTER TABLE ONLY lambdainvoke.batch
    ADD CONSTRAINT batch_pkey PRIMARY KEY (id);


--
-- Name: change_lock change_lock_pkey; Type: CONSTRAINT; Schema: lambdainvoke; Owner: -
--

ALTER TABLE ONLY lambdainvoke.change_lock
    ADD CONSTRAINT change_lock_pkey PRIMARY KEY (id);


--
-- Name: change change_pkey; Type: CONSTRAINT; Schema: lambdainvoke; Owner: -
--

ALTER TABLE ONLY lambdainvoke.change
    ADD CONSTRAINT change_pkey PRIMARY KEY (revision);


--
-- Name: credit credit_pkey; Type: CONSTRAINT; Schema: lambdainvoke; Owner: -
--

ALTER TABLE ONLY lambdainvoke.credit
    ADD CONSTRAINT credit_pkey PRIMARY KEY (function, number);


--
-- Name: deduplication deduplication_pkey; Type: CONSTRAINT; Schema: lambdainvoke; Owner: -
--

ALTER TABLE ONLY lambdainvoke.deduplication
    ADD CONSTRAINT deduplication_pkey PRIMARY KEY (queue, name);


--
-- Name: event event_pkey; Type: CONSTRAINT; Schema: lambdainvoke; Owner: -
--

ALTER TABLE ONLY lambdainvoke.event
    ADD CONSTRAINT event_pkey PRIMARY KEY (key);


--
-- Name: host host_pkey; Type: CONSTRAINT; Schema: lambdainvoke; Owner: -
--

ALTER TABLE ONLY lambdainvoke.host
    ADD CONSTRAINT host_pkey PRIMARY KEY (id);


--
-- Name: idempotency idempotency_pkey; Type: CONSTRAINT; Schema: lambdainvoke; Owner: -
--

ALTER TABLE ONLY lambdainvoke.idempotency
    ADD CONSTRAINT idempotency_pkey PRIMARY KEY (lane, key);


--
-- Name: lane lane_name_key; Type: CONSTRAINT; Schema: lambdainvoke; Owner: -
--

ALTER TABLE ONLY lambdainvoke.lane
    ADD CONSTRAINT lane_name_key UNIQUE (name);


--
-- Name: lane lane_pkey; Type: CONSTRAINT; Schema: lambdainvoke; Owner: -
--

ALTER TABLE ONLY lambdainvoke.lane
    ADD CONSTRAINT lane_pkey PRIMARY KEY (id);


--
-- Name: message message_pkey; Type: CONSTRAINT; Schema: lambdainvoke; Owner: -
--

ALTER TABLE ONLY lambdainvoke.message
    ADD CONSTRAINT message_pkey PRIMARY KEY (queue, grp, key);


--
-- Name: meta meta_pkey; Type: CONSTRAINT; Schema: lambdainvoke; Owner: -
--

ALTER TABLE ONLY lambdainvoke.meta
    ADD CONSTRAINT meta_pkey PRIMARY KEY (application);


--
-- Name: reader reader_pkey; Type: CONSTRAINT; Schema: lambdainvoke; Owner: -
--

ALTER TABLE ONLY lambdainvoke.reader
    ADD CONSTRAINT reader_pkey PRIMARY KEY (mapping);


--
-- Name: setting setting_pkey; Type: CONSTRAINT; Schema: lambdainvoke; Owner: -
--

ALTER TABLE ONLY lambdainvoke.setting
    ADD CONSTRAINT setting_pkey PRIMARY KEY (tab, key, owner);


--
-- Name: event_due; Type: INDEX; Schema: lambdainvoke; Owner: -
--

CREATE INDEX event_due ON lambdainvoke.event USING btree (lane, due, key) WHERE (lane IS NOT NULL);


--
-- Name: host_name; Type: INDEX; Schema: lambdainvoke; Owner: -
--

CREATE UNIQUE INDEX host_name ON lambdainvoke.host USING btree (name) WHERE (NOT is_gone);


--
-- Name: idempotency_accepted; Type: INDEX; Schema: lambdainvoke; Owner: -
--

CREATE INDEX idempotency_accepted ON lambdainvoke.idempotency USING btree (accepted);


--
-- Name: message_ready; Type: INDEX; Schema: lambdainvoke; Owner: -
--

CREATE INDEX message_ready ON lambdainvoke.message USING btree (queue, ready, key) WHERE (ready IS NOT NULL);


--
-- Name: message_receipt; Type: INDEX; Schema: lambdainvoke; Owner: -
--

CREATE INDEX message_receipt ON lambdainvoke.message USING btree (receipt) WHERE (receipt IS NOT NULL);


--
-- Name: setting_changed; Type: INDEX; Schema: lambdainvoke; Owner: -
--

CREATE INDEX setting_changed ON lambdainvoke.setting USING btree (changed) WHERE (changed > 0);


--
-- Name: setting_owner; Type: INDEX; Schema: lambdainvoke; Owner: -
--

CREATE INDEX setting_owner ON lambdainvoke.setting USING btree (owner) WHERE (owner > 0);


--
-- Name: host admit_host; Type: TRIGGER; Schema: lambdainvoke; Owner: -
--

CREATE TRIGGER admit_host BEFORE INSERT ON lambdainvoke.host FOR EACH ROW EXECUTE FUNCTION lambdainvoke.admit_host();


--
-- Name: setting log_delete; Type: TRIGGER; Schema: lambdainvoke; Owner: -
--

CREATE TRIGGER log_delete AFTER DELETE ON lambdainvoke.setting FOR EACH ROW WHEN ((((old.tab = ANY (ARRAY['\x66756e6374696f6e'::bytea, '\x76657273696f6e'::bytea, '\x616c696173'::bytea, '\x6576656e742d636f6e666967'::bytea, '\x70726f766973696f6e6564'::bytea, '\x74726967676572'::bytea, '\x706f6c696379'::bytea, '\x6d617070696e67'::bytea, '\x746f706963'::bytea, '\x6c6f63616c2d7175657565'::bytea, '\x636f6e666967'::bytea])) OR ((old.tab >= '\x7368617265642d'::bytea) AND (old.tab < '\x7368617265642e'::bytea))) AND (old.value IS NOT NULL))) EXECUTE FUNCTION lambdainvoke.log_change();


--
-- Name: setting log_insert; Type: TRIGGER; Schema: lambdainvoke; Owner: -
--

CREATE TRIGGER log_insert AFTER INSERT ON lambdainvoke.setting FOR EACH ROW WHEN ((((new.tab = ANY (ARRAY['\x66756e6374696f6e'::bytea, '\x76657273696f6e'::bytea, '\x616c696173'::bytea, '\x6576656e742d636f6e666967'::bytea, '\x70726f766973696f6e6564'::bytea, '\x74726967676572'::bytea, '\x706f6c696379'::bytea, '\x6d617070696e67'::bytea, '\x746f706963'::bytea, '\x6c6f63616c2d7175657565'::bytea, '\x636f6e666967'::bytea])) OR ((new.tab >= '\x7368617265642d'::bytea) AND (new.tab < '\x7368617265642e'::bytea))) AND (new.value IS NOT NULL))) EXECUTE FUNCTION lambdainvoke.log_change();


--
-- Name: setting log_update; Type: TRIGGER; Schema: lambdainvoke; Owner: -
--

CREATE TRIGGER log_update AFTER UPDATE ON lambdainvoke.setting FOR EACH ROW WHEN ((((new.tab = ANY (ARRAY['\x66756e6374696f6e'::bytea, '\x76657273696f6e'::bytea, '\x616c696173'::bytea, '\x6576656e742d636f6e666967'::bytea, '\x70726f766973696f6e6564'::bytea, '\x74726967676572'::bytea, '\x706f6c696379'::bytea, '\x6d617070696e67'::bytea, '\x746f706963'::bytea, '\x6c6f63616c2d7175657565'::bytea, '\x636f6e666967'::bytea])) OR ((new.tab >= '\x7368617265642d'::bytea) AND (new.tab < '\x7368617265642e'::bytea))) AND (new.value IS DISTINCT FROM old.value))) EXECUTE FUNCTION lambdainvoke.log_change();


--
-- PostgreSQL database dump complete
--


