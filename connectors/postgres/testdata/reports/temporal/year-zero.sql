-- A timestamp in the year 1 BC, which is the year 0 of ISO 8601, failed the reader.
-- Report: https://github.com/transferwise/pipelinewise-tap-postgres/pull/62

CREATE TABLE t (id int PRIMARY KEY, a timestamp, b timestamptz);
-- @start
INSERT INTO t VALUES (1, '0001-12-31 23:40:28 BC', '0001-12-31 23:40:28+00 BC');
-- @expect c t id=1 a=0000-12-31T23:40:28 b='0000-12-31T23:40:28.000000Z'
