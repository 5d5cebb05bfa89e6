-- The prepared part of an XA transaction is written by a session that compresses transactions.
-- Derived from: https://github.com/go-mysql-org/go-mysql/issues/533

-- @only mysql
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

SET binlog_transaction_compression = ON;
XA START 'a';
INSERT INTO t VALUES (1, 1);
XA END 'a';
XA PREPARE 'a';
XA ROLLBACK 'a';
XA START 'b';
INSERT INTO t VALUES (2, 2);
XA END 'b';
XA PREPARE 'b';
XA COMMIT 'b';
-- @expect c t id=2 v=2
