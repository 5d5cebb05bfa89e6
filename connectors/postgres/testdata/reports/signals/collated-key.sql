-- The reader compared text keys by their bytes, and the server by their collation.
-- Report: https://github.com/estuary/connectors/pull/1523

-- @config snapshot.mode=no_data
-- @config incremental.snapshot.chunk.size=2
CREATE TABLE t (id text COLLATE "en-x-icu" PRIMARY KEY);
INSERT INTO t VALUES ('a'), ('B'), ('c'), ('D'), ('é'), ('e''\'), ('_'), ('Z');
-- @start
-- @signal execute-snapshot {"data-collections": ["public.t"]}
-- @equals t
