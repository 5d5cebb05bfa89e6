-- The stream did not go on after a blocking snapshot had failed.
-- Report: https://github.com/debezium/debezium/pull/6759

-- @config signal.data.collection=public.signals
CREATE TABLE signals (id text PRIMARY KEY, type text NOT NULL, data text);
CREATE TABLE t (id int PRIMARY KEY);
-- @start
INSERT INTO signals VALUES ('s', 'execute-snapshot',
    '{"type": "blocking", "data-collections": ["public.t"], "additional-condition": "nonsense > 1"}');
-- @warning nonsense
INSERT INTO t VALUES (1);
-- @expect c t id=1
