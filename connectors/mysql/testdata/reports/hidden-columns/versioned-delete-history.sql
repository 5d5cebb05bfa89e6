-- DELETE HISTORY removes old versions of a row that still exists.
-- Derived from: https://github.com/dbtrail/dbtrail/issues/1272

-- @only mariadb
CREATE TABLE t (id INT PRIMARY KEY, v INT) WITH SYSTEM VERSIONING;
INSERT INTO t VALUES (1, 0);
UPDATE t SET v = 1;
-- @start
-- @expect r t id=1 v=1

DELETE HISTORY FROM t;
INSERT INTO t VALUES (2, 2);
-- @expect c t id=2 v=2
