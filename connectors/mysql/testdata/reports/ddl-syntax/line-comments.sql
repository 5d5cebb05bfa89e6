-- Statements begin with line comments. The table is gone when that is read.
-- Report: https://github.com/estuary/connectors/pull/1033

CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @no-replica the table is dropped
-- @start
-- @stop
SET @s = '-- it''s\n# x\r\nALTER TABLE t ADD w INT DEFAULT (1--1) -- , ADD z INT';
PREPARE s FROM @s;
EXECUTE s;
INSERT INTO t VALUES (1, 2, 3);
DROP TABLE t;
-- @start
-- @expect c t id=1 v=2 w=3
