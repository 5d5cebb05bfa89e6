-- A generated column gets another expression, after a comment.
-- Manual: ALTER TABLE

-- @except 11.8 generated columns are not in row images
-- @no-replica the log lacks the rows
CREATE TABLE t (id INT PRIMARY KEY, v INT AS (id) STORED);
INSERT INTO t (id) VALUES (1);
-- @start
-- @expect r t id=1 v=1
ALTER TABLE t MODIFY v INT AS /* doubled */ (id * 2) STORED;
DELETE FROM t;
-- @expect d t id=1 v=2
-- @warning shop.t
