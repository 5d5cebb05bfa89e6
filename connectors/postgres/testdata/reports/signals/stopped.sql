-- A signal that stopped an incremental snapshot raced with the reading of a chunk, and failed the connector.
-- Report: https://github.com/debezium/debezium/pull/5919

-- @config snapshot.mode=no_data
-- @no-replica the snapshot is stopped
-- @config signal.data.collection=public.signals
CREATE TABLE signals (id text PRIMARY KEY, type text NOT NULL, data text);
CREATE TABLE t (id int PRIMARY KEY);
INSERT INTO t SELECT generate_series(1, 5);
-- @start
INSERT INTO signals VALUES ('a', 'execute-snapshot', '{"data-collections": ["public.t"]}'),
    ('b', 'stop-snapshot', '{"data-collections": [".*"], "type": "incremental"}');
INSERT INTO t VALUES (6);
-- @expect c t id=6
