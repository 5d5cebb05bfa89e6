-- An index on an expression is a hidden virtual column.
-- Manual: MySQL, functional key parts

-- @only mysql
CREATE TABLE t (id INT PRIMARY KEY, v INT, INDEX ((v + 1)));
-- @start

INSERT INTO t VALUES (5, 5);
-- @expect c t id=5 v=5

ALTER TABLE t ADD w INT, ADD INDEX ((v * 2));
INSERT INTO t VALUES (1, 2, 3);
-- @expect c t id=1 v=2 w=3

DELETE FROM t WHERE id = 1;
-- @expect d t id=1 v=2 w=3
