-- A captured table is created like one in a database that is not captured.
-- Report: https://github.com/debezium/debezium/pull/7574

CREATE DATABASE other;
CREATE TABLE other.template (id INT PRIMARY KEY, v INT);
-- @start

CREATE TABLE t LIKE other.template;
INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 v=1
