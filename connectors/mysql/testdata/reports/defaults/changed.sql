-- A default is changed. The schema has the new one, shown in brackets, and a null stays null.
-- Report: https://github.com/debezium/debezium/pull/1491

-- @show after.v
CREATE TABLE t (id INT PRIMARY KEY, v INT DEFAULT 1);
-- @start

ALTER TABLE t ALTER COLUMN v SET DEFAULT 2;
INSERT INTO t VALUES (1, NULL);
ALTER TABLE t ALTER v DROP DEFAULT;
INSERT INTO t VALUES (2, 3);
-- @expect c t [2] id=1 v=null
-- @expect c t [3] id=2 v=3
