-- Without checksums, the event that a server writes at shutdown is only a header.
-- Report: https://github.com/go-mysql-org/go-mysql/pull/431

-- @own-server --binlog-checksum=NONE
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

-- @stop
INSERT INTO t VALUES (1, 1);
-- @restart-server
INSERT INTO t VALUES (2, 2);
-- @start
-- @expect c t id=1 v=1
-- @expect c t id=2 v=2
