-- Of two columns that are modified on a condition, only one exists.
-- Report: https://github.com/zendesk/maxwell/issues/2155

-- @only mariadb
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

ALTER TABLE t MODIFY COLUMN IF EXISTS v VARCHAR(9) DEFAULT '', CHANGE IF EXISTS x y INT;
INSERT INTO t VALUES (1, 'a');
-- @expect c t id=1 v='a'
