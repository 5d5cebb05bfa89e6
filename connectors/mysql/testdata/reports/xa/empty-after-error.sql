-- The only statement of an XA transaction fails, and the empty transaction is committed.
-- Report: https://github.com/MariaDB/server/pull/2260

CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 v=1

XA START 'a';
-- @fails 1062 INSERT INTO t VALUES (1, 1)
XA END 'a';
XA PREPARE 'a';
XA COMMIT 'a';
INSERT INTO t VALUES (2, 2);
-- @expect c t id=2 v=2
