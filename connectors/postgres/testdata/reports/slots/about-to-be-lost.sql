-- Nothing warned that the slot would be invalidated during a long snapshot.
-- Report: https://github.com/powersync-ja/powersync-service/pull/554

-- @own-server max_slot_wal_keep_size=64MB
CREATE TABLE t (id int PRIMARY KEY);
-- @hold-snapshot gate
-- @repeat 4 INSERT INTO t VALUES ($i); SELECT pg_switch_wal()
-- @warning $slot max_slot_wal_keep_size
-- @release-snapshot
-- @expect 4 times c t id=$i
