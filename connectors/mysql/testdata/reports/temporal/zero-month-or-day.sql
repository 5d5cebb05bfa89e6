-- Only the month or the day of a date is zero.
-- Report: https://github.com/apache/shardingsphere/pull/39676

-- @config event.converting.failure.handling.mode=warn
SET sql_mode = '';
CREATE TABLE t (id INT PRIMARY KEY, d DATE, dt DATETIME);
-- @start

INSERT INTO t VALUES (1, '2023-00-15', '2023-05-00 10:00:00');
-- @expect c t id=1 d=null dt=null
