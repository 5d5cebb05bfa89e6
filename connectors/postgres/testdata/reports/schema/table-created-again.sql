-- A table that was dropped and created again had left the publication, and nothing showed that its changes were missing.
-- Report: https://github.com/doughknee/myscrollr/pull/253

CREATE TABLE t (id int PRIMARY KEY);
-- @start
BEGIN;
DROP TABLE t;
CREATE TABLE t (id int PRIMARY KEY, v int);
INSERT INTO t VALUES (1, 1);
COMMIT;
-- @expect r t id=1 v=1

UPDATE t SET v = 2;
-- @expect u t id=1 v=2
