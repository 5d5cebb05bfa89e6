-- Rows change while the snapshot begins. Each change must be either in the snapshot or in the stream.
-- Report: https://github.com/redpanda-data/connect/pull/3145

CREATE TABLE t (id INT PRIMARY KEY, v INT);
INSERT INTO t VALUES (1, 1), (2, 2);
-- @meanwhile UPDATE t SET v = v + 1
-- @start
-- @expect anything
