-- Columns are named with their table and database.
-- Report: https://github.com/zendesk/maxwell/issues/1320

-- @only mariadb
CREATE TABLE t (id INT PRIMARY KEY, v INT, x INT);
-- @start

ALTER TABLE t ADD COLUMN shop.t.w INT AFTER v, MODIFY t.v BIGINT, DROP t.x;
INSERT INTO t VALUES (1, 2, 3);
-- @expect c t id=1 v=2 w=3
