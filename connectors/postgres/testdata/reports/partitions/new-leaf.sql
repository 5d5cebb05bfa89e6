-- Rows of a partition that was created after the start were lost in silence.
-- Report: https://github.com/redpanda-data/connect/pull/4720

-- @allow-repeats the row may come from the stream and from a snapshot
CREATE TABLE t (id int PRIMARY KEY) PARTITION BY RANGE (id);
CREATE TABLE t_1 PARTITION OF t FOR VALUES FROM (0) TO (10);
-- @start
CREATE TABLE t_2 PARTITION OF t FOR VALUES FROM (10) TO (20);
INSERT INTO t VALUES (11);
-- @equals t_2
