-- Defaults of times are written in short forms. The table is gone when that is read.
-- Report: https://github.com/debezium/debezium/pull/1049

-- @config event.converting.failure.handling.mode=warn
-- @no-replica the table is dropped
-- @start
-- @stop
CREATE TABLE t (id INT PRIMARY KEY, a DATETIME NOT NULL DEFAULT '2019-1-2 3', b DATETIME NOT NULL DEFAULT 190102, c DATE NOT NULL DEFAULT '19/1/2');
SET sql_mode = '';
INSERT INTO t VALUES (1, 0, 0, 0);
DROP TABLE t;
-- @start
-- @expect c t id=1 a=2019-01-02T03:00:00 b=2019-01-02T00:00:00 c=2019-01-02
