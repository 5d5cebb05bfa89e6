-- The server's default isolation level gives no consistent snapshot.
-- Derived from: https://github.com/redpanda-data/connect/pull/3145

-- @own-server --transaction-isolation=READ-COMMITTED
CREATE TABLE t (id INT PRIMARY KEY, v INT);
INSERT INTO t VALUES (1, 1), (2, 2);
-- @meanwhile UPDATE t SET v = v + 1
-- @start
-- @expect anything
