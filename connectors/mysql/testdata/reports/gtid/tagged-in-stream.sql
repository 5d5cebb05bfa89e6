-- Transactions with a tag begin with an event type of their own.
-- Derived from: https://github.com/osheroff/mysql-binlog-connector-java/pull/182

-- @only mysql
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

SET gtid_next = 'AUTOMATIC:batch';
INSERT INTO t VALUES (1, 1);
INSERT INTO t VALUES (2, 2);
-- @expect c t id=1 v=1
-- @expect c t id=2 v=2
-- @replay
