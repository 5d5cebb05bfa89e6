-- CREATE TABLE IF NOT EXISTS names a table that exists, so the definition stays.
-- Report: https://github.com/apache/flink-cdc/pull/4502

CREATE TABLE u (a INT, b INT);
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

CREATE TABLE IF NOT EXISTS t LIKE u;
CREATE TABLE IF NOT EXISTS t (x INT, y INT);
INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 v=1
