-- ZEROFILL makes a column unsigned while the connector is stopped. The same bytes mean another number before and
-- after.
-- Derived from: https://github.com/go-mysql-org/go-mysql/issues/768

CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

-- @stop
INSERT INTO t VALUES (1, -1);
DELETE FROM t;
ALTER TABLE t MODIFY v INT ZEROFILL;
INSERT INTO t VALUES (1, 4294967295);
-- @start
-- @expect c t id=1 v=-1
-- @expect d t id=1 v=-1
-- @expect c t id=1 v=4294967295
