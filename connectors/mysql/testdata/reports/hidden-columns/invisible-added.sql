-- An invisible column is added, and later made visible.
-- Report: https://github.com/zendesk/maxwell/pull/1727

CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

ALTER TABLE t ADD w INT DEFAULT 3 INVISIBLE;
INSERT INTO t VALUES (1, 2);
-- @mysql ALTER TABLE t ALTER COLUMN w SET VISIBLE
-- @mariadb ALTER TABLE t MODIFY w INT DEFAULT 3
INSERT INTO t VALUES (2, 3, 4);
-- @expect c t id=1 v=2 w=3
-- @expect c t id=2 v=3 w=4
