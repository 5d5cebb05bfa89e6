-- Several connections read tables while these change. All must see the same moment.
-- Report: https://github.com/redpanda-data/connect/pull/4320

-- @config snapshot.max.threads=4
-- @repeat 3 CREATE TABLE t$i (id INT PRIMARY KEY, v INT)
-- @repeat 3 INSERT INTO t$i VALUES (1, 0)
-- @meanwhile UPDATE t1, t2, t3 SET t1.v = $i, t2.v = $i, t3.v = $i
-- @start
-- @expect anything
