-- Without publishing by the root, one partitioned table came as several streams with doubled records.
-- Report: https://github.com/airbytehq/airbyte/pull/72419

CREATE TABLE t (id int PRIMARY KEY) PARTITION BY RANGE (id);
CREATE TABLE t_1 PARTITION OF t FOR VALUES FROM (0) TO (10);
CREATE TABLE t_2 PARTITION OF t DEFAULT;
INSERT INTO t VALUES (1);
-- @start
UPDATE t SET id = 11;
-- @expect r t_1 id=1
-- @expect d t_1 id=1
-- @expect c t_2 id=11
