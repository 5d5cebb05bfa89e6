-- While the captured tables were quiet and others busy, the slot did not move and the log grew.
-- Report: https://github.com/risingwavelabs/risingwave/issues/16697

-- @config table.include.list=public.t
CREATE TABLE t (id int PRIMARY KEY);
CREATE TABLE busy (v int);
-- @start
INSERT INTO busy SELECT generate_series(1, 1000);
CREATE TEMP TABLE mark AS SELECT pg_current_wal_lsn() AS lsn;
-- @await SELECT confirmed_flush_lsn >= lsn FROM pg_replication_slots, mark
