-- A column that the index of the primary key only includes became part of the key.
-- Report: https://github.com/risingwavelabs/risingwave/issues/27163

-- @show key
CREATE TABLE t (id int, v int, PRIMARY KEY (id) INCLUDE (v));
INSERT INTO t VALUES (1, 1);
-- @start
UPDATE t SET v = 2;
-- @expect r t [id=1] id=1 v=1
-- @expect u t [id=1] id=1 v=2
