-- SELECT * leaves out an invisible column, which the log contains.
-- Report: https://github.com/estuary/connectors/issues/5188

CREATE TABLE t (id INT PRIMARY KEY, v INT INVISIBLE, w INT);
INSERT INTO t (id, v, w) VALUES (1, 2, 3);
-- @start
-- @expect r t id=1 v=2 w=3

DELETE FROM t;
-- @expect d t id=1 v=2 w=3
