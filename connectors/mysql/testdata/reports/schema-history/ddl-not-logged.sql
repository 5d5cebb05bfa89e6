-- A column is added with sql_log_bin off. The server's present definition fits the rows.
-- Report: https://github.com/debezium/debezium/pull/5009

CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

SET sql_log_bin = 0;
ALTER TABLE t ADD w INT;
SET sql_log_bin = 1;
INSERT INTO t VALUES (1, 2, 3);
-- @expect c t id=1 v=2 w=3
