-- After a change of a MyISAM table, rows that were rolled back to a savepoint stay in the log.
-- Derived from: https://github.com/zendesk/maxwell/pull/45

-- @only mariadb
CREATE TABLE m (id INT PRIMARY KEY) ENGINE = MyISAM;
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

BEGIN;
INSERT INTO t VALUES (1, 1);
SAVEPOINT a;
INSERT INTO t VALUES (2, 2);
INSERT INTO m VALUES (1);
ROLLBACK TO A;
INSERT INTO t VALUES (3, 3);
COMMIT;
-- @expect c m id=1
-- @expect c t id=1 v=1
-- @expect c t id=3 v=3
-- @replay
