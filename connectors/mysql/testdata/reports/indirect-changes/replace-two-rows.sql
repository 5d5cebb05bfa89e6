-- REPLACE collides with two rows, by different keys.
-- Manual: the REPLACE statement

CREATE TABLE t (id INT PRIMARY KEY, v INT UNIQUE);
-- @start

INSERT INTO t VALUES (1, 1), (2, 2);
-- @expect c t id=1 v=1
-- @expect c t id=2 v=2

REPLACE INTO t VALUES (1, 2);
-- @expect d t id=1 v=1
-- @expect d t id=2 v=2
-- @expect c t id=1 v=2
