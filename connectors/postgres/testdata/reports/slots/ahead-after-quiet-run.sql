-- After a run without changes the slot was ahead of the saved offset, and the next run failed.
-- Report: https://github.com/airbytehq/airbyte/issues/55846

CREATE TABLE t (id int PRIMARY KEY);
INSERT INTO t VALUES (1);
-- @start
CREATE TEMP TABLE mark AS SELECT pg_current_wal_lsn() AS lsn;
-- @await SELECT confirmed_flush_lsn > lsn FROM pg_replication_slots, mark
-- @kill
-- @start
INSERT INTO t VALUES (2);
-- @expect r t id=1
-- @expect c t id=2
