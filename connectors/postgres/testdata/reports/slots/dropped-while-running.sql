-- A slot that was dropped under a running stream ended it, although a new snapshot was allowed.
-- Report: https://github.com/spiceai/spiceai/pull/13221

-- @slow the connector waits before it connects again
-- @config snapshot.mode=when_needed
-- @allow-repeats the table is read again
CREATE TABLE t (id int PRIMARY KEY);
-- @start
-- @await SELECT count(*) = 1 FROM pg_stat_replication WHERE state = 'streaming'
SELECT pg_terminate_backend(active_pid, 10000), pg_drop_replication_slot(slot_name) FROM pg_replication_slots;
INSERT INTO t VALUES (1);
-- @equals t
-- @warning $slot
