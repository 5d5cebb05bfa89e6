-- A session in a captured database creates and drops another one, with a table of the same name.
-- Report: https://github.com/ClickHouse/ClickHouse/issues/42341

CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

create database if not exists shop_2022;
CREATE TABLE shop_2022.t (a TEXT);
INSERT INTO shop_2022.t VALUES ('a');
DROP DATABASE shop_2022;
INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 v=1
