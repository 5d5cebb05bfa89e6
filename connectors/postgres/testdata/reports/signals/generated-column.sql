-- An incremental snapshot failed on a table with a generated column.
-- Report: https://github.com/debezium/debezium/pull/8051

-- @config column.exclude.list=public.t.twice
-- @config snapshot.mode=no_data
-- @config signal.data.collection=public.signals
CREATE TABLE signals (id text PRIMARY KEY, type text NOT NULL, data text);
CREATE TABLE t (id int PRIMARY KEY, twice int GENERATED ALWAYS AS (v * 2) STORED, v int);
CREATE PUBLICATION dbz_publication FOR TABLE t, signals;
INSERT INTO t (id, v) VALUES (1, 1);
-- @start
INSERT INTO signals VALUES ('s', 'execute-snapshot', '{"data-collections": ["public.t"]}');
-- @expect r t id=1 v=1
