-- A view with a union is created, and renamed like a table.
-- Derived from: https://github.com/debezium/debezium/pull/5010

CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

CREATE VIEW a AS (SELECT id FROM t) UNION (SELECT v FROM t);
RENAME TABLE a TO b;
INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 v=1
