-- Each row ends a chunk, and the key (partitioned-date) may sort otherwise than it compares.
-- Derived from: https://github.com/estuary/connectors/issues/1343

-- @config event.converting.failure.handling.mode=warn
-- @no-replica only the rows are counted
-- @config snapshot.chunk.size=1
SET sql_mode = '';
CREATE TABLE t (id INT, k DATE PRIMARY KEY) PARTITION BY RANGE (TO_DAYS(k)) (PARTITION a VALUES LESS THAN (730000), PARTITION b VALUES LESS THAN MAXVALUE);
INSERT INTO t VALUES (1, '0000-00-00'), (2, '2020-00-00'), (3, '2020-01-01'), (4, '2021-05-00'), (5, '2022-01-01');
-- @start
-- @expect 5 times r t id=$i ...
