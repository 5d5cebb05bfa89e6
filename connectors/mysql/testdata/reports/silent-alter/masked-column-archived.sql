-- A masked column is renamed, and a new one takes its name.
-- Manual: ALTER TABLE

-- @no-replica the log lacks the rows
-- @config column.mask.with.3.chars=shop.t.a
CREATE TABLE t (id INT PRIMARY KEY, a VARCHAR(20), b VARCHAR(20));
INSERT INTO t VALUES (1, 'secret', 'open');
-- @start
-- @expect r t id=1 a='***' b='open'
ALTER TABLE t CHANGE a old VARCHAR(20), ADD a VARCHAR(20);
UPDATE t SET b = 'x';
-- @expect u t id=1 old='***' b='x' a='***'
-- @warning stay hidden shop.t.old
