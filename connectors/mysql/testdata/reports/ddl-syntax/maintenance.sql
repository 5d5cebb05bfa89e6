-- Statements that maintain a table are logged, and do not change its columns.
-- Report: https://github.com/block/spirit/pull/1142

CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

REPAIR TABLE t QUICK;
OPTIMIZE TABLE t;
-- @mysql ANALYZE TABLE t UPDATE HISTOGRAM ON v WITH 4 BUCKETS
-- @mariadb ANALYZE TABLE t PERSISTENT FOR ALL
INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 v=1
