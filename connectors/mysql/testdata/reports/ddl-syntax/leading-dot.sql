-- A table's name begins with a dot, which stands for the current database.
-- Report: https://github.com/zendesk/maxwell/issues/272

-- @only mariadb
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

ALTER TABLE .`t` ADD w INT;
INSERT INTO t VALUES (1, 2, 3);
-- @expect c t id=1 v=2 w=3
