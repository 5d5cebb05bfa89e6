-- Defaults have an introducer, double quotes and spaces.
-- Report: https://github.com/apache/flink-cdc/pull/4464

-- @config event.converting.failure.handling.mode=warn
SET sql_mode = '';
-- @start
CREATE TABLE t (id INT PRIMARY KEY, a TINYINT DEFAULT _UTF8MB4" 0 ", b DECIMAL(4,1) DEFAULT _utf8mb4' 1.5 ',
  d DATE NOT NULL DEFAULT _UTF8MB4" 2020-01-02 ", e DATETIME NOT NULL DEFAULT _latin1' 2020-1-2 3:4:5 ');
INSERT INTO t (id, d, e) VALUES (1, 0, 0);
-- @expect c t id=1 a=0 b=1.5 d=2020-01-02 e=2020-01-02T03:04:05
