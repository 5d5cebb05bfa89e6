-- A column is added after one that gets its name later in the same statement.
-- Report: https://github.com/zendesk/maxwell/issues/1216

CREATE TABLE t (id INT PRIMARY KEY, old INT);
-- @start

ALTER TABLE t ADD w INT AFTER v, CHANGE old v INT;
INSERT INTO t VALUES (1, 2, 3);
-- @expect c t id=1 v=2 w=3
