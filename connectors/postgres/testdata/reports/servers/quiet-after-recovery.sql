-- On a server that had been through recovery, the slot of a quiet table never moved again.
-- Report: https://github.com/firezone/firezone/pull/14213

-- @own-server
CREATE TABLE t (id int PRIMARY KEY);
-- @kill-server
-- @start
CREATE TEMP TABLE mark AS SELECT pg_current_wal_lsn() AS lsn;
-- @await SELECT confirmed_flush_lsn > lsn FROM pg_replication_slots, mark
