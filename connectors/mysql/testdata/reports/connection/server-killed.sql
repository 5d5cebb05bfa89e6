-- The server crashes with an open transaction, and leaves a file without a rotate event.
-- Derived from: https://github.com/github/gh-ost/issues/259

-- @own-server --innodb-flush-log-at-trx-commit=1 --sync-binlog=1
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 v=1

BEGIN;
INSERT INTO t VALUES (2, 2);
-- @kill-server
INSERT INTO t VALUES (3, 3);
-- @expect c t id=3 v=3
-- @replay
