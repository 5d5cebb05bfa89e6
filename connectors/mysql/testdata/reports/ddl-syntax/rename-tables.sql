-- RENAME and DROP are written with the plural TABLES.
-- Report: https://github.com/block/spirit/pull/1142

CREATE TABLE u (id INT PRIMARY KEY, v INT);
CREATE TABLE t (id INT PRIMARY KEY, x INT);
-- @start

DROP TABLES t;
RENAME TABLES u TO t;
INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 v=1
