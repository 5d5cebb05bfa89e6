-- The connector crashes at any offset within transactions of several statements and rows.
-- Report: https://issues.redhat.com/browse/DBZ-144

CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

BEGIN;
INSERT INTO t VALUES (1, 1), (2, 2);
INSERT INTO t VALUES (3, 3);
DELETE FROM t WHERE id = 2;
COMMIT;
INSERT INTO t VALUES (4, 4);
-- @expect c t id=1 v=1
-- @expect c t id=2 v=2
-- @expect c t id=3 v=3
-- @expect d t id=2 v=2
-- @expect c t id=4 v=4
-- @replay
