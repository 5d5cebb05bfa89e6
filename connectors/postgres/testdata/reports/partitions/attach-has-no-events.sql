-- With publishing by the root, rows that come or go with a partition have no events, and the target drifts.
-- Report: https://github.com/MaterializeInc/materialize/pull/38432

-- @config publish.via.partition.root=true
CREATE TABLE t (id int PRIMARY KEY) PARTITION BY RANGE (id);
CREATE TABLE t_1 PARTITION OF t DEFAULT;
-- @invalid public.t detach
