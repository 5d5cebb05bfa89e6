-- The server cut off a reader that sent no status during a large transaction, again and again.
-- Report: https://github.com/MaterializeInc/materialize/issues/6827

-- @own-server wal_sender_timeout=2s
CREATE TABLE t (id int PRIMARY KEY);
-- @start
-- @await SELECT count(*) = 1 FROM pg_stat_replication WHERE state = 'streaming'
CREATE TEMP TABLE sender AS SELECT active_pid AS pid FROM pg_replication_slots;
INSERT INTO t SELECT generate_series(1, 200000);
-- @expect 200000 times c t id=$i
-- @true SELECT active_pid = pid FROM pg_replication_slots, sender
-- @no-replica it would take long
