-- The first moment of 1970 is a real value, unlike a zero date.
-- Report: https://github.com/shyiko/mysql-binlog-connector-java/issues/210

-- @config event.converting.failure.handling.mode=warn
SET sql_mode = '';
CREATE TABLE t (id INT PRIMARY KEY, a DATETIME, b DATETIME);
-- @start

INSERT INTO t VALUES (1, '1970-01-01 00:00:00', 0);
-- @expect c t id=1 a=1970-01-01T00:00:00 b=null
