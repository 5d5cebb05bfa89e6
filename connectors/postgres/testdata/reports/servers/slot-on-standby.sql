-- The creation of a slot on a standby hung, since it waits for a record that only the primary writes.
-- Report: https://github.com/PeerDB-io/peerdb/issues/2967

-- @version 17
CREATE TABLE t (id int PRIMARY KEY);
CREATE PUBLICATION dbz_publication FOR TABLE t;
INSERT INTO t VALUES (1);
-- @standby hot_standby_feedback=on
-- @read-standby
-- @no-replica a second slot would have to wait as well
-- @meanwhile SELECT pg_log_standby_snapshot(), pg_sleep(0.1)
-- @start
INSERT INTO t VALUES (2);
-- @expect r t id=1
-- @expect c t id=2
