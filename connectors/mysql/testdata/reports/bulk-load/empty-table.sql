-- A bulk insert into an empty table is partly rolled back.
-- Manual: unique_checks

CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start
SET unique_checks = 0, foreign_key_checks = 0;
BEGIN;
SAVEPOINT a;
INSERT INTO t VALUES (1, 1);
ROLLBACK TO a;
INSERT INTO t VALUES (2, 2);
COMMIT;
-- @expect c t id=2 v=2
