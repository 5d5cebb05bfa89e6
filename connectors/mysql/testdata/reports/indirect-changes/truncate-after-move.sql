-- A table is swapped in from another database and truncated.
-- Manual: TRUNCATE

-- @config skipped.operations=none
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 v=1
CREATE DATABASE other;
CREATE TABLE other.t LIKE t;
RENAME TABLE t TO other.old, other.t TO t;
TRUNCATE t;
-- @expect t t
