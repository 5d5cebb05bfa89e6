-- The connection breaks in the middle of a transaction. Its GTID must not count as read.
-- Report: https://github.com/ClickHouse/ClickHouse/pull/29837

CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

-- @cut-after 10000
BEGIN;
-- @repeat 300 INSERT INTO t VALUES ($i, $i)
COMMIT;
-- @expect 300 times c t id=$i v=$i
