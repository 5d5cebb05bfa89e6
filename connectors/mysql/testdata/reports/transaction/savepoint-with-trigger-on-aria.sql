-- One statement changes an InnoDB, an Aria and a MyISAM table, and is rolled back to a savepoint.
-- Manual: SAVEPOINT

-- @only mariadb
CREATE TABLE a (id INT PRIMARY KEY) ENGINE = Aria TRANSACTIONAL = 1;
CREATE TABLE m (id INT PRIMARY KEY) ENGINE = MyISAM;
CREATE TABLE t (id INT PRIMARY KEY);
CREATE TRIGGER to_a AFTER UPDATE ON t FOR EACH ROW INSERT INTO a VALUES (NEW.id);
CREATE TRIGGER to_m AFTER INSERT ON a FOR EACH ROW INSERT INTO m VALUES (NEW.id);
-- @start

BEGIN;
INSERT INTO t VALUES (1);
SAVEPOINT s;
UPDATE t SET id = 2;
ROLLBACK TO s;
COMMIT;
-- @expect c a id=2
-- @expect c m id=2
-- @expect c t id=1
