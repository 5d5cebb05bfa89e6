-- An incremental snapshot failed on a table of which the stream had not yet sent a change.
-- Report: https://github.com/debezium/debezium/pull/7306

-- @config snapshot.mode=no_data
-- @config table.include.list=public.t
-- @show source.snapshot
-- @config signal.data.collection=public.signals
CREATE TABLE signals (id text PRIMARY KEY, type text NOT NULL, data text);
CREATE TABLE t (id int PRIMARY KEY);
INSERT INTO t VALUES (1);
-- @start
INSERT INTO signals VALUES ('s', 'execute-snapshot', '{"data-collections": ["public.t"]}');
-- @expect r t [incremental] id=1
