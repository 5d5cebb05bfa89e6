-- An existing table is added to the include list. It is streamed from then on.
-- Report: https://github.com/apache/flink-cdc/issues/1223

-- @no-replica the earlier row is not read
-- @config table.include.list=shop.u
CREATE TABLE u (id INT PRIMARY KEY);
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

INSERT INTO t VALUES (1, 1);
-- @config table.include.list=shop.u,shop.t
-- @restart
INSERT INTO t VALUES (2, 2);
-- @expect c t id=2 v=2
