-- The named engine is missing, so the table is InnoDB and can roll back.
-- Manual: NO_ENGINE_SUBSTITUTION

-- @only mariadb
CREATE DATABASE other;
CREATE TABLE other.m (id INT) ENGINE = MyISAM;
-- @start

SET sql_mode = '';
CREATE TABLE t (id INT PRIMARY KEY, v INT) ENGINE = FEDERATED;
BEGIN;
INSERT INTO t VALUES (1, 1);
SAVEPOINT a;
INSERT INTO t VALUES (2, 2);
INSERT INTO other.m VALUES (1);
ROLLBACK TO a;
COMMIT;
-- @expect c t id=1 v=1
