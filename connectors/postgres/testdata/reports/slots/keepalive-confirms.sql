-- The answer to a keepalive also confirmed the position that had only been received.
-- Report: https://github.com/ConduitIO/conduit-connector-postgres/issues/313

-- @own-server wal_sender_timeout=2s
CREATE TABLE t (id int PRIMARY KEY);
-- @start
-- @withhold-acks
CREATE TEMP TABLE mark AS SELECT pg_current_wal_insert_lsn() AS lsn;
INSERT INTO t VALUES (1);
-- @expect c t id=1
SELECT pg_sleep(3);
-- @true SELECT active AND confirmed_flush_lsn <= lsn FROM pg_replication_slots, mark
