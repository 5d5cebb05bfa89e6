-- The server had invalidated the slot, and the error did not say what to do.
-- Report: https://github.com/electric-sql/electric/issues/1089

-- @own-server max_slot_wal_keep_size=1MB
CREATE TABLE t (id int PRIMARY KEY);
-- @start
-- @stop

-- @repeat 3 INSERT INTO t VALUES ($i); SELECT pg_switch_wal()
CHECKPOINT;
-- @launch
-- @refused $slot max_slot_wal_keep_size
