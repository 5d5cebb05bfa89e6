-- Two columns swap names, and so all rows change.
-- Manual: ALTER TABLE

-- @no-replica the log lacks the rows
CREATE TABLE t (id INT PRIMARY KEY, a VARCHAR(20), b VARCHAR(20));
INSERT INTO t VALUES (1, 'secret', 'open');
-- @start
-- @expect r t id=1 a='secret' b='open'
ALTER TABLE t RENAME COLUMN a TO b, RENAME COLUMN b TO a;
-- @warning shop.t
