-- A pattern must match the whole name of a table.
-- Report: https://github.com/redpanda-data/connect/pull/3145

-- @config table.include.list=shop.t
CREATE TABLE t2 (id INT PRIMARY KEY);
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

INSERT INTO t2 VALUES (1);
INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 v=1
