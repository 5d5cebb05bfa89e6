-- A transaction begins before the snapshot and commits after it.
-- Derived from: https://github.com/galaxy-io/filament/pull/321

CREATE TABLE t (id INT PRIMARY KEY, v INT);
INSERT INTO t VALUES (1, 1);
BEGIN;
INSERT INTO t VALUES (2, 2);
-- @start
-- @expect r t id=1 v=1

COMMIT;
-- @expect c t id=2 v=2
