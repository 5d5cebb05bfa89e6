-- After the loss of a slot, a reset of the offsets was not enough, because the dead slot was still there.
-- Report: https://github.com/estuary/connectors/issues/2001

-- @own-server max_slot_wal_keep_size=1MB
CREATE TABLE t (id int PRIMARY KEY);
-- @start
-- @forget-offsets

-- @repeat 3 INSERT INTO t VALUES ($i); SELECT pg_switch_wal()
CHECKPOINT;
-- @start
-- @expect 3 times r t id=$i
