-- After a column was added and another one dropped, values arrived under the wrong columns.
-- Report: https://github.com/MaterializeInc/materialize/issues/6739

CREATE TABLE t (a int, id int PRIMARY KEY, b int);
-- @start
INSERT INTO t VALUES (1, 1, 3);
ALTER TABLE t ADD c int;
INSERT INTO t VALUES (1, 2, 3, 4);
ALTER TABLE t DROP a;
INSERT INTO t VALUES (3, 3, 4);
-- @expect c t a=1 id=1 b=3
-- @expect c t a=1 id=2 b=3 c=4
-- @expect c t id=3 b=3 c=4
