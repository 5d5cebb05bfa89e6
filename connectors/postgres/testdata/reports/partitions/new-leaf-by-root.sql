-- Partitioned tables could not be captured as one table, including partitions that are added later.
-- Report: https://github.com/apache/flink-cdc/pull/4004

-- @config publish.via.partition.root=true
CREATE TABLE t (id int PRIMARY KEY, a text, b int) PARTITION BY RANGE (id);
CREATE TABLE t_1 PARTITION OF t FOR VALUES FROM (0) TO (10);
INSERT INTO t VALUES (1, 'a', 1);
-- @start
BEGIN;
CREATE TABLE t_2 (b int, a text, id int PRIMARY KEY);
ALTER TABLE t ATTACH PARTITION t_2 DEFAULT;
COMMIT;
INSERT INTO t VALUES (11, 'b', 2);
-- @expect r t id=1 a='a' b=1
-- @expect c t id=11 a='b' b=2
