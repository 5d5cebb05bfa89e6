-- The log and its index get another base name after all was read.
-- Report: https://github.com/debezium/debezium/pull/7646

-- @own-server
-- @only mysql
-- @repeat 3 FLUSH BINARY LOGS
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start
INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 v=1
-- @stop
-- @restart-server --log-bin=new
INSERT INTO t VALUES (2, 2);
-- @start
-- @expect c t id=2 v=2
-- @restart
INSERT INTO t VALUES (3, 3);
-- @expect c t id=3 v=3
