-- A few rows were missing after a table had been copied while it was being written.
-- Report: https://github.com/2ndQuadrant/pglogical/issues/64

-- @slow the table is large
-- @config snapshot.max.threads=4
CREATE TABLE t (id int PRIMARY KEY, v int);
INSERT INTO t SELECT generate_series(1, 50000), 0;
-- @meanwhile INSERT INTO t VALUES ($i * 7919 % 60000, $i) ON CONFLICT (id) DO UPDATE SET v = $i
-- @start
-- @equals t
