-- A masked column swaps names with another.
-- Manual: ALTER TABLE

-- @no-replica the log lacks the rows
-- @config column.mask.with.3.chars=shop.t.a
CREATE TABLE t (id INT PRIMARY KEY, a VARCHAR(20), b VARCHAR(20));
INSERT INTO t VALUES (1, 'secret', 'open');
-- @start
-- @expect r t id=1 a='***' b='open'
ALTER TABLE t RENAME COLUMN a TO b, RENAME COLUMN b TO a;
UPDATE t SET a = 'x';
-- @expect u t id=1 b='***' a='***'
