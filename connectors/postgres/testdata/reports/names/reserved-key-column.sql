-- Queries for chunks did not quote a key column that is a reserved word or contains quotes.
-- Report: https://github.com/estuary/connectors/pull/324

-- @config snapshot.mode=no_data
-- @config incremental.snapshot.chunk.size=2
CREATE TABLE t ("table" int, "Meta/""x""/ID" int, PRIMARY KEY ("table", "Meta/""x""/ID"));
INSERT INTO t SELECT 1, generate_series(1, 3);
-- @start
-- @signal execute-snapshot {"data-collections": ["public.t"]}
-- @expect 3 times r t table=1 Meta/"x"/ID=$i
