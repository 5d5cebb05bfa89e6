-- A system-versioned table has two hidden columns. An update also logs a history row, and a delete is logged as an
-- update.
-- Report: https://github.com/dbtrail/dbtrail/issues/1272

-- @only mariadb
CREATE TABLE t (id INT PRIMARY KEY, v INT) WITH SYSTEM VERSIONING;
INSERT INTO t VALUES (1, 1);
-- @start
-- @expect r t id=1 v=1

INSERT INTO t VALUES (2, 2);
UPDATE t SET v = 5 WHERE id = 1;
DELETE FROM t WHERE id = 2;
-- @expect c t id=2 v=2
-- @expect u t id=1 v=5
-- @expect d t id=2 v=2
