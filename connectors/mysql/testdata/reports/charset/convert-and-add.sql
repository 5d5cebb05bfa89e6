-- One statement converts a table and adds a column with its own character set.
-- Manual: CONVERT TO

CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

ALTER TABLE t ADD w TEXT CHARSET latin1, CONVERT TO CHARSET cp1250;
INSERT INTO t VALUES (1, 1, 'é€š');
-- @expect c t id=1 v=1 w='é€š'
