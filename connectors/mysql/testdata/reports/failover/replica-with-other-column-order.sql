-- After a rolling change, the new primary has its columns in another order.
-- Manual: sql_log_bin

-- @own-server
-- @replica
CREATE TABLE t (id INT PRIMARY KEY, a INT, b INT);
-- @start

-- @stop
-- @detach-replica
-- @failover
SET sql_log_bin = 0;
ALTER TABLE t MODIFY b INT AFTER id;
SET sql_log_bin = 1;
-- @start

INSERT INTO t (id, a, b) VALUES (1, 10, 20);
-- @expect c t id=1 b=20 a=10
