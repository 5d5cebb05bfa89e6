-- A trigger has its own savepoint with the name of the caller's.
-- Manual: SAVEPOINT levels

-- @only mariadb
CREATE DATABASE other;
CREATE TABLE other.m (id INT) ENGINE = MyISAM;
CREATE TABLE t (id INT PRIMARY KEY, v INT);
CREATE TABLE other.x (id INT);
CREATE TRIGGER other.g BEFORE INSERT ON other.x FOR EACH ROW SAVEPOINT a;
-- @start

BEGIN;
INSERT INTO t VALUES (1, 1);
SAVEPOINT a;
INSERT INTO t VALUES (2, 2);
INSERT INTO other.x VALUES (1);
INSERT INTO other.m VALUES (1);
ROLLBACK TO a;
INSERT INTO t VALUES (3, 3);
COMMIT;
-- @expect c t id=1 v=1
-- @expect c t id=3 v=3
