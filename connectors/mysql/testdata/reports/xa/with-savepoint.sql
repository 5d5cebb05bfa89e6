-- A prepared transaction has rows that were rolled back.
-- Manual: XA

-- @only mariadb
CREATE DATABASE other;
CREATE TABLE other.m (id INT) ENGINE = MyISAM;
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

XA START 'a';
INSERT INTO t VALUES (1, 1);
SAVEPOINT s;
INSERT INTO t VALUES (2, 2);
INSERT INTO other.m VALUES (1);
ROLLBACK TO s;
XA END 'a';
XA PREPARE 'a';
-- @restart
XA COMMIT 'a';
-- @expect c t id=1 v=1
-- @replay
