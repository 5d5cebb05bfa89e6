-- The connection stays open but delivers nothing more, in the middle of a transaction.
-- Derived from: https://github.com/shyiko/mysql-binlog-connector-java/issues/53

-- @slow it waits for a timeout
-- @config connect.keep.alive.interval.ms=1000
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

-- @stall-after 10000
BEGIN;
-- @repeat 300 INSERT INTO t VALUES ($i, $i)
COMMIT;
-- @expect 300 times c t id=$i v=$i
