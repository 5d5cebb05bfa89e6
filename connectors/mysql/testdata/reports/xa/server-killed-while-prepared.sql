-- A prepared transaction survives a crash of the server, and is committed afterwards.
-- Derived from: https://github.com/block/spirit/pull/1079

-- @own-server --innodb-flush-log-at-trx-commit=1 --sync-binlog=1
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

XA START 'a';
INSERT INTO t VALUES (1, 1);
XA END 'a';
XA PREPARE 'a';
-- @expect nothing

-- @kill-server
XA COMMIT 'a';
-- @expect c t id=1 v=1
