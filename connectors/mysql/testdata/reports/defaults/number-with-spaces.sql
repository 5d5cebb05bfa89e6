-- The default of a number is a string with spaces.
-- Report: https://github.com/apache/flink-cdc/issues/1279

-- @start

CREATE TABLE t (id INT PRIMARY KEY, v BIGINT NOT NULL DEFAULT ' 1 ');
INSERT INTO t (id) VALUES (1);
-- @expect c t id=1 v=1
