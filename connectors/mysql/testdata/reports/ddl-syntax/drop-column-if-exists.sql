-- Of two columns that are dropped on a condition, only one exists.
-- Report: https://github.com/zendesk/maxwell/issues/976

-- @only mariadb
CREATE TABLE t (id INT PRIMARY KEY, x INT, v INT);
-- @start

ALTER TABLE t DROP COLUMN IF EXISTS x, DROP COLUMN IF EXISTS y;
INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 v=1
