-- With gtid_mode=ON_PERMISSIVE, files that were read are purged.
-- Report: https://github.com/debezium/debezium/pull/7981

-- @only mysql
-- @global gtid_mode=ON_PERMISSIVE
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start
INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 v=1
FLUSH BINARY LOGS;
INSERT INTO t VALUES (2, 2);
-- @expect c t id=2 v=2
-- @stop
-- @kill-connections
PURGE BINARY LOGS TO 'binlog.000002';
INSERT INTO t VALUES (3, 3);
-- @start
-- @expect c t id=3 v=3
