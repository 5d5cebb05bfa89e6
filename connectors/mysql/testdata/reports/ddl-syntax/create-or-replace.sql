-- A table is replaced by one with other columns.
-- Report: https://github.com/debezium/debezium/pull/3521

-- @only mariadb
CREATE TABLE t (id INT PRIMARY KEY, x TEXT);
-- @start

CREATE OR REPLACE TABLE t (id INT PRIMARY KEY, v INT);
INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 v=1
