-- The executed set contains a tagged GTID, as the MySQL Shell writes them.
-- Report: https://github.com/osheroff/mysql-binlog-connector-java/pull/182

-- @only mysql
CREATE TABLE t (id INT PRIMARY KEY, v INT);
SET gtid_next = 'AUTOMATIC:mysqlsh';
INSERT INTO t VALUES (1, 1);
SET gtid_next = 'AUTOMATIC';
-- @start
-- @expect r t id=1 v=1

-- @restart
INSERT INTO t VALUES (2, 2);
-- @expect c t id=2 v=2
