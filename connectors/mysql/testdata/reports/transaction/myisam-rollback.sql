-- A rollback undoes the change of an InnoDB table, but not that of a MyISAM table.
-- Derived from: https://github.com/alibaba/canal/issues/379

CREATE TABLE m (id INT PRIMARY KEY) ENGINE = MyISAM;
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

BEGIN;
INSERT INTO m VALUES (1);
INSERT INTO t VALUES (1, 1);
ROLLBACK;
-- @expect c m id=1
