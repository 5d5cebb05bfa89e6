-- Zero dates in columns that can be null become null.
-- Report: https://github.com/debezium/debezium/pull/105

-- @config event.converting.failure.handling.mode=warn
SET sql_mode = '';
CREATE TABLE t (id INT PRIMARY KEY, d DATE, dt DATETIME, ts TIMESTAMP NULL);
-- @start

INSERT INTO t VALUES (1, 0, 0, 0);
-- @expect c t id=1 d=null dt=null ts=null
