-- A quoted collation follows the quoted default of a number.
-- Report: https://github.com/apache/flink-cdc/issues/1506

-- @start

CREATE TABLE t (id INT PRIMARY KEY, v TINYINT DEFAULT '1' COLLATE 'utf8_general_ci');
INSERT INTO t (id) VALUES (1);
-- @expect c t id=1 v=1
