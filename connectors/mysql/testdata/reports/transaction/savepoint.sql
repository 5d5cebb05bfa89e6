-- SAVEPOINT is a query event within a transaction, and does not end it.
-- Report: https://github.com/debezium/debezium/pull/195

CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

BEGIN;
INSERT INTO t VALUES (1, 1);
SAVEPOINT a;
INSERT INTO t VALUES (2, 2);
ROLLBACK TO a;
INSERT INTO t VALUES (3, 3);
COMMIT;
-- @expect c t id=1 v=1
-- @expect c t id=3 v=3
-- @replay
