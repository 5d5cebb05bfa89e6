-- The server compares names of savepoints without accents.
-- Derived from: https://github.com/zendesk/maxwell/pull/45

-- @except 11.8 names of savepoints differ by their accents
-- @only mariadb
CREATE DATABASE other;
CREATE TABLE other.m (id INT) ENGINE = MyISAM;
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

BEGIN;
INSERT INTO t VALUES (1, 1);
SAVEPOINT é;
INSERT INTO t VALUES (2, 2);
INSERT INTO other.m VALUES (1);
ROLLBACK TO e;
INSERT INTO t VALUES (3, 3);
COMMIT;
-- @expect c t id=1 v=1
-- @expect c t id=3 v=3
