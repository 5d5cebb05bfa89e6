-- A statement fails after its trigger wrote to MyISAM.
-- Derived from: https://github.com/alibaba/canal/issues/379

-- @only mariadb
CREATE DATABASE other;
CREATE TABLE other.m (id INT) ENGINE = MyISAM;
CREATE TABLE t (id INT PRIMARY KEY, v INT);
CREATE TRIGGER g AFTER INSERT ON t FOR EACH ROW INSERT INTO other.m VALUES (1);
-- @start

BEGIN;
INSERT INTO t VALUES (1, 1);
-- @fails 1062 INSERT INTO t VALUES (2, 2), (1, 1)
INSERT INTO t VALUES (3, 3);
COMMIT;
-- @expect c t id=1 v=1
-- @expect c t id=3 v=3
