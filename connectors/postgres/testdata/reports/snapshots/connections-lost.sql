-- After its connections were lost, a snapshot failed again and again with "invalid snapshot identifier".
-- Report: https://github.com/PeerDB-io/peerdb/issues/1750

-- @slow the connector waits before it connects again
-- @allow-repeats changes come before the rows of the snapshot
CREATE TABLE t (id int PRIMARY KEY, v int);
INSERT INTO t VALUES (1, 1), (2, 2);
-- @hold-snapshot gate
UPDATE t SET v = 5 WHERE id = 1;
DELETE FROM t WHERE id = 2;
-- @kill-connections
-- @equals t
