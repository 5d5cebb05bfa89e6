-- CREATE TABLE ... SELECT puts DDL and rows into one transaction.
-- Report: https://github.com/MaterializeInc/materialize/pull/32427

CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 v=1

CREATE TABLE u AS SELECT id, v + 1 AS w FROM t;
-- @expect c u id=1 w=2
-- @replay
