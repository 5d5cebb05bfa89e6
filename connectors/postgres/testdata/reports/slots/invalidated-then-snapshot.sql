-- The new snapshot that should follow the loss of the slot was never taken.
-- Report: https://github.com/readysettech/readyset/pull/648

-- @own-server max_slot_wal_keep_size=1MB
-- @config snapshot.mode=when_needed
CREATE TABLE t (id int PRIMARY KEY);
-- @start
-- @stop

-- @repeat 3 INSERT INTO t VALUES ($i); SELECT pg_switch_wal()
CHECKPOINT;
-- @start
-- @expect 3 times r t id=$i
-- @warning $slot
