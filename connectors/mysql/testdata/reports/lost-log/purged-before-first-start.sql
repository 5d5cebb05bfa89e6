-- The server had purged transactions before the connector was created. They are not needed.
-- Report: https://github.com/Percona-Lab/percona-binlog-server/pull/118

CREATE TABLE t (id INT PRIMARY KEY, v INT);
INSERT INTO t VALUES (1, 1);
-- @purge-log
-- @start
-- @expect r t id=1 v=1

-- @restart
INSERT INTO t VALUES (2, 2);
-- @expect c t id=2 v=2
