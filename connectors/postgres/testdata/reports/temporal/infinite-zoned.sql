-- The timestamptz -infinity could not be parsed.
-- Report: https://github.com/Altinity/clickhouse-sink-connector/issues/1231

CREATE TABLE t (id int PRIMARY KEY, a timestamptz, b timestamptz NOT NULL DEFAULT 'infinity');
-- @start
INSERT INTO t VALUES (1, '-infinity');
-- @expect c t id=1 a='-infinity' b='infinity'
