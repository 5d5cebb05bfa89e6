-- A column whose name begins and ends with a quote lost the quotes, and with them its values.
-- Report: https://github.com/debezium/debezium/pull/7809

CREATE TABLE t (id int PRIMARY KEY, "'a'" int, """b""" int, a int);
-- @start
INSERT INTO t VALUES (1, 2, 3, 4);
-- @expect c t id=1 'a'=2 "b"=3 a=4
