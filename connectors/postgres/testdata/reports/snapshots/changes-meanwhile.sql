-- Changes that were committed while a table was being read were lost.
-- Report: https://github.com/apache/seatunnel/pull/11556

CREATE TABLE t (id int PRIMARY KEY, v int);
INSERT INTO t VALUES (1, 1), (2, 2);
-- @hold-snapshot gate
UPDATE t SET v = 5 WHERE id = 1;
DELETE FROM t WHERE id = 2;
INSERT INTO t VALUES (3, 3);
-- @release-snapshot
-- @expect 2 times r t id=$i v=$i
-- @expect u t id=1 v=5
-- @expect d t id=2 v=null
-- @expect c t id=3 v=3
