-- The default of a number is a function.
-- Report: https://github.com/debezium/debezium/pull/3579

-- @start

CREATE TABLE t (id INT PRIMARY KEY, v BIGINT NOT NULL DEFAULT (UNIX_TIMESTAMP()));
INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 v=1
