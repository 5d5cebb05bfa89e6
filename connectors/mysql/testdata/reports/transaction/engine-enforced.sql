-- The server makes an InnoDB table although MyISAM is named.
-- Manual: enforce_storage_engine

-- @only mariadb
CREATE DATABASE other;
CREATE TABLE other.m (id INT) ENGINE = MyISAM;
-- @start

SET sql_mode = '', enforce_storage_engine = InnoDB;
CREATE TABLE t (id INT PRIMARY KEY, v INT) ENGINE = MyISAM;
BEGIN;
INSERT INTO t VALUES (1, 1);
SAVEPOINT a;
INSERT INTO t VALUES (2, 2);
INSERT INTO other.m VALUES (1);
ROLLBACK TO a;
COMMIT;
-- @expect c t id=1 v=1
