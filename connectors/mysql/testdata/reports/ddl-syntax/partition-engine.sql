-- Partitions name their engine. The table is gone when that is read.
-- Derived from: https://github.com/debezium/debezium/pull/3798

-- @no-replica the table is dropped
-- @start
-- @stop
CREATE TABLE t (id INT PRIMARY KEY, v INT) PARTITION BY RANGE (id) SUBPARTITION BY HASH (id) (PARTITION p VALUES LESS THAN MAXVALUE (SUBPARTITION s STORAGE ENGINE InnoDB));
ALTER TABLE t ADD w INT REMOVE PARTITIONING;
INSERT INTO t VALUES (1, 2, 3);
DROP TABLE t;
-- @start
-- @expect c t id=1 v=2 w=3
