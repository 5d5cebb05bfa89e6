-- The chunks of a table without a key are ranges of pages, and an empty one was taken for the end of the table.
-- Report: https://github.com/estuary/connectors/pull/2878

-- @config table.insert.only.list=public.t
-- @config snapshot.mode=no_data
-- @config incremental.snapshot.chunk.size=100
CREATE TABLE t AS SELECT generate_series(-5000, 300) AS v;
DELETE FROM t WHERE v < 1;
-- @start
-- @signal execute-snapshot {"type": "blocking", "data-collections": ["public.t"]}
-- @expect 300 times r t v=$i
