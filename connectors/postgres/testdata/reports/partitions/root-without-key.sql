-- The ranges of pages for a table without a key were wrong for a partitioned one, which has no pages itself.
-- Report: https://github.com/estuary/connectors/pull/2890

-- @config table.insert.only.list=public.t
-- @config publish.via.partition.root=true
-- @config snapshot.max.threads=2
CREATE TABLE t (v int) PARTITION BY HASH (v);
CREATE TABLE t_1 PARTITION OF t FOR VALUES WITH (MODULUS 2, REMAINDER 0);
CREATE TABLE t_2 PARTITION OF t FOR VALUES WITH (MODULUS 2, REMAINDER 1);
INSERT INTO t SELECT generate_series(1, 1000);
-- @start
-- @expect 1000 times r t v=$i
