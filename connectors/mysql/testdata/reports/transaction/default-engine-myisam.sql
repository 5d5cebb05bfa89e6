-- A table is MyISAM by default, so a rollback leaves its rows.
-- Manual: default_storage_engine

-- @start

SET default_storage_engine = MyISAM;
CREATE TABLE t (id INT PRIMARY KEY, v INT);
BEGIN;
INSERT INTO t VALUES (1, 1);
ROLLBACK;
-- @fails 1062 INSERT INTO t VALUES (2, 2), (1, 1)
-- @expect c t id=1 v=1
-- @expect c t id=2 v=2
