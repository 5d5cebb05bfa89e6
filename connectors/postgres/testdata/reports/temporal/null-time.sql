-- A time that is NULL failed the snapshot.
-- Report: https://github.com/debezium/debezium/pull/385

-- @config event.converting.failure.handling.mode=warn
CREATE TABLE t (id int PRIMARY KEY, a time, b timetz);
INSERT INTO t VALUES (1, NULL, NULL), (2, '24:00:00', '01:30:00+02');
-- @start
-- @expect r t id=1 a=null b=null
-- @expect r t id=2 a=24h0m0s b='23:30:00Z'
