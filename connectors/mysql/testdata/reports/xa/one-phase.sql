-- An XA transaction is committed in one phase. MySQL ends it with an XA_PREPARE event although it is committed.
-- Derived from: https://github.com/shyiko/mysql-binlog-connector-java/pull/168

CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start
XA START 'a';
INSERT INTO t VALUES (1, 1);
XA END 'a';
XA COMMIT 'a' ONE PHASE;
-- @expect c t id=1 v=1
-- @replay
