-- A captured database has a view whose table is gone.
-- Derived from: https://github.com/debezium/debezium/pull/158

CREATE TABLE u (id INT);
CREATE VIEW broken AS SELECT id FROM u;
DROP TABLE u;
CREATE TABLE t (id INT PRIMARY KEY, v INT);
INSERT INTO t VALUES (1, 1);
-- @start
-- @expect r t id=1 v=1
