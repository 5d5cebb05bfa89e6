-- After a long time without changes the server ended the stream, and the reader stayed alive without reading.
-- Report: https://github.com/Trendyol/go-pq-cdc/issues/20

-- @own-server wal_sender_timeout=2s
CREATE TABLE t (id int PRIMARY KEY);
-- @start
-- @await SELECT count(*) = 1 FROM pg_stat_replication WHERE state = 'streaming'
CREATE TEMP TABLE sender AS SELECT active_pid AS pid FROM pg_replication_slots;
SELECT pg_sleep(5);
INSERT INTO t VALUES (1);
-- @expect c t id=1
-- @true SELECT active_pid = pid FROM pg_replication_slots, sender
