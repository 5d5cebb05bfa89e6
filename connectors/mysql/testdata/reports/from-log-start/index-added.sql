-- The CREATE TABLE is purged, and a plain index was added after the first rows.
-- Derived from: https://github.com/apache/flink-cdc/issues/1962

-- @config snapshot.mode=never
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @purge-log
INSERT INTO t VALUES (1, 1);
CREATE INDEX i ON t (v);
INSERT INTO t VALUES (2, 2);
-- @start
-- @expect 2 times c t id=$i v=$i
