-- Events within a compressed transaction have no positions, and the server has no GTIDs.
-- Derived from: https://github.com/osheroff/mysql-binlog-connector-java/pull/76

-- @only mysql
-- @gtids-off
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

SET binlog_transaction_compression = ON;
INSERT INTO t VALUES (1, 1), (2, 2);
INSERT INTO t VALUES (3, 3);
-- @expect c t id=1 v=1
-- @expect c t id=2 v=2
-- @expect c t id=3 v=3
-- @replay
