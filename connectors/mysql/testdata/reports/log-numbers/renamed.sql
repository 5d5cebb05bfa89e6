-- The log gets another base name, and its numbers begin again. The index keeps the old files.
-- Derived from: https://github.com/debezium/debezium/pull/7646

-- @own-server --log-bin=old --log-bin-index=log.index
-- @repeat 3 FLUSH BINARY LOGS
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start
INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 v=1
-- @stop
INSERT INTO t VALUES (2, 2);
-- @restart-server --log-bin=new
INSERT INTO t VALUES (3, 3);
-- @start
-- @expect c t id=2 v=2
-- @expect c t id=3 v=3
-- @restart
INSERT INTO t VALUES (4, 4);
-- @expect c t id=4 v=4
