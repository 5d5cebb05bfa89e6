-- A stream that was interrupted within a transaction could not go on, because that transaction began a second time.
-- Report: https://github.com/dimitri/pgcopydb/issues/471

-- @slow the connector waits before it connects again
CREATE TABLE t (id int PRIMARY KEY, v text);
-- @start
-- @cut-after 1500000
INSERT INTO t SELECT generate_series(1, 3000), repeat('x', 1000);
-- @expect 3000 times c t id=$i ...
