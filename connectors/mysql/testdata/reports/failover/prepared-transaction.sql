-- An XA transaction is prepared on the old primary and committed on the new one.
-- Manual: XA

-- @own-server
-- @replica
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

XA START 'a';
INSERT INTO t VALUES (1, 1);
XA END 'a';
XA PREPARE 'a';
-- @stop
-- @detach-replica
-- @failover
XA COMMIT 'a';
-- @start

-- @expect c t id=1 v=1
