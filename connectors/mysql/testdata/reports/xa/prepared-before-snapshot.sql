-- A transaction is prepared before the snapshot and committed after it. The snapshot does not see its rows, and the
-- log has them before the snapshot's position.
-- Derived from: https://github.com/block/spirit/pull/1079

CREATE TABLE t (id INT PRIMARY KEY, v INT);
XA START 'a';
INSERT INTO t VALUES (1, 1);
XA END 'a';
XA PREPARE 'a';
-- @disconnect
-- @start
-- @expect nothing

XA COMMIT 'a';
-- @expect c t id=1 v=1
