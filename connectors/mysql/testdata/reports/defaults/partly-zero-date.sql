-- A default is a date whose day is zero.
-- Report: https://github.com/debezium/debezium/pull/646

-- @config event.converting.failure.handling.mode=warn
-- @start

SET sql_mode = '';
CREATE TABLE t (id INT PRIMARY KEY, a DATETIME NOT NULL DEFAULT '2000-01-00 00:00:00', b DATE DEFAULT '2000-00-01');
INSERT INTO t (id) VALUES (1);
-- @expect c t id=1 a=1970-01-01T00:00:00 b=null
