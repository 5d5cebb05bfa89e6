-- The server does not log the captured database when the task starts.
-- Manual: binlog-ignore-db

-- @only mariadb
-- @own-server --binlog-ignore-db=shop
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

INSERT INTO t VALUES (1, 1);
-- @refused binlog-ignore-db
