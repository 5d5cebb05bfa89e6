-- The binary protocol sends zero dates and times without any bytes.
-- Report: https://github.com/debezium/debezium/pull/3463

-- @config event.converting.failure.handling.mode=warn
SET sql_mode = '';
CREATE TABLE t (id INT PRIMARY KEY, d DATE, tm TIME, v INT);
INSERT INTO t VALUES (1, 0, 0, 5);
-- @start
-- @expect r t id=1 d=null tm=0s v=5
