-- A whole transaction is one compressed event.
-- Report: https://github.com/go-mysql-org/go-mysql/issues/533

-- @only mysql
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

SET binlog_transaction_compression = ON;
BEGIN;
-- @repeat 300 INSERT INTO t VALUES ($i, $i)
COMMIT;
-- @expect 300 times c t id=$i v=$i
-- @replay
