-- The filter named the root and the changes came from the leaves, so they were dropped in silence.
-- Report: https://github.com/spiceai/spiceai/issues/11290

-- @config table.include.list=public.t
CREATE TABLE t (id int PRIMARY KEY) PARTITION BY RANGE (id);
CREATE TABLE t_1 PARTITION OF t DEFAULT;
-- @invalid public.t publish.via.partition.root
