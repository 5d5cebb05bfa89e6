-- The slot was confirmed before the offset was stored, and after a crash the log between them was gone.
-- Report: https://github.com/risingwavelabs/risingwave/issues/25071

CREATE TABLE t (id int PRIMARY KEY);
-- @start
-- @withhold-acks
CREATE TEMP TABLE mark AS SELECT pg_current_wal_insert_lsn() AS lsn;
INSERT INTO t VALUES (1);
-- @expect c t id=1
-- @stop
-- @true SELECT confirmed_flush_lsn <= lsn FROM pg_replication_slots, mark
