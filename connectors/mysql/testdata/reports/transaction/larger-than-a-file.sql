-- One statement deletes more rows than fit into a file of the log.
-- Derived from: https://github.com/zendesk/maxwell/issues/216

-- @global max_binlog_size=4096
CREATE TABLE t (id INT PRIMARY KEY, v INT);
BEGIN;
-- @repeat 1500 INSERT INTO t VALUES ($i, $i)
COMMIT;
-- @start
-- @expect 1500 times r t id=$i v=$i

DELETE FROM t;
-- @expect 1500 times d t id=$i v=$i
