-- A column that exists is added again on a condition, with another type and place.
-- Report: https://github.com/debezium/debezium/pull/1628

-- @only mariadb
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

ALTER TABLE t ADD COLUMN IF NOT EXISTS v TEXT FIRST, ADD IF NOT EXISTS w INT, ADD INDEX IF NOT EXISTS k (w);
INSERT INTO t VALUES (1, 2, 3);
-- @expect c t id=1 v=2 w=3
