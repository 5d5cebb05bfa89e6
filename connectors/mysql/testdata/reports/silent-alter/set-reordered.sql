-- The members of a SET get another order, and so do its values.
-- Manual: ALTER TABLE

-- @no-replica the log lacks the rows
CREATE TABLE t (id INT PRIMARY KEY, v SET('a', 'b'));
INSERT INTO t VALUES (1, 'a,b');
-- @start
-- @expect r t id=1 v='a,b'
ALTER TABLE t MODIFY v SET('b', 'a');
DELETE FROM t;
-- @expect d t id=1 v='b,a'
-- @warning shop.t
