-- A column is renamed to another case of its name.
-- Report: https://github.com/apache/flink-cdc/issues/2144

CREATE TABLE t (id INT PRIMARY KEY, V INT, W INT);
-- @start

ALTER TABLE t CHANGE V v INT, RENAME COLUMN W TO w;
INSERT INTO t VALUES (1, 2, 3);
-- @expect c t id=1 v=2 w=3
