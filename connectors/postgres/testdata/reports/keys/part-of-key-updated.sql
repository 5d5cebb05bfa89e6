-- An update of one column of a composite key left the old row in the target.
-- Report: https://github.com/transferwise/pipelinewise-tap-postgres/issues/92

-- @show key
CREATE TABLE t (a int, b int, c int, PRIMARY KEY (c, a, b));
-- @start
INSERT INTO t VALUES (2, 5, 1);
UPDATE t SET b = 10;
-- @expect c t [c=1 a=2 b=5] a=2 b=5 c=1
-- @expect d t [c=1 a=2 b=5] a=2 b=5 c=1
-- @expect c t [c=1 a=2 b=10] a=2 b=10 c=1
