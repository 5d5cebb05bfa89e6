-- A table has no key, and equal rows.
-- Report: https://github.com/risingwavelabs/risingwave/issues/8473

-- @show key
CREATE TABLE t (v INT);
INSERT INTO t VALUES (1), (1);
-- @start
-- @expect 2 times r t [null] v=1

DELETE FROM t LIMIT 1;
-- @expect d t [null] v=1
