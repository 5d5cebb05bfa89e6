-- A transaction creates a temporary table, and rolls back to the outer of two savepoints.
-- Derived from: https://github.com/zendesk/maxwell/issues/2018

CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

BEGIN;
INSERT INTO t VALUES (1, 1);
SAVEPOINT a;
INSERT INTO t VALUES (2, 2);
SAVEPOINT b;
CREATE TEMPORARY TABLE scratch (id INT);
INSERT INTO t VALUES (3, 3);
ROLLBACK TO a;
INSERT INTO t VALUES (4, 4);
COMMIT;
-- @expect c t id=1 v=1
-- @expect c t id=4 v=4
