-- The server limits the rows of every query. That must not shorten a snapshot.
-- Manual: the variable sql_select_limit

-- @global sql_select_limit=2
CREATE TABLE t (id INT PRIMARY KEY, v INT);
INSERT INTO t VALUES (1, 1), (2, 2), (3, 3);
-- @start
-- @expect r t id=1 v=1
-- @expect r t id=2 v=2
-- @expect r t id=3 v=3
