-- The old row of an update had a value that had been rolled back.
-- Report: https://github.com/yugabyte/yugabyte-db/issues/32590

-- @show before
CREATE TABLE t (id int PRIMARY KEY, v int);
ALTER TABLE t REPLICA IDENTITY FULL;
-- @start
BEGIN;
INSERT INTO t VALUES (1, 20);
SAVEPOINT s;
UPDATE t SET v = 99;
ROLLBACK TO s;
UPDATE t SET v = 30;
COMMIT;
-- @expect c t [null] id=1 v=20
-- @expect u t [id=1 v=20] id=1 v=30
