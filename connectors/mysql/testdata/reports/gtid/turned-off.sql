-- GTIDs are turned off while the stored offset has some.
-- Report: https://github.com/debezium/debezium/pull/7981

-- @only mysql
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 v=1

-- @stop
-- @gtids-off
INSERT INTO t VALUES (2, 2);
-- @start
-- @expect c t id=2 v=2

-- @restart
INSERT INTO t VALUES (3, 3);
-- @expect c t id=3 v=3
