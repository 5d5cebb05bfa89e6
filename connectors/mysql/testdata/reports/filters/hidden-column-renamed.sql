-- A column that is left out gets a name that the pattern does not match.
-- Manual: column.exclude.list

-- @config column.exclude.list=shop.t.secret
CREATE TABLE t (id INT PRIMARY KEY, secret INT);
-- @start

ALTER TABLE t RENAME COLUMN secret TO other;
INSERT INTO t VALUES (1, 7);
-- @expect c t id=1
-- @warning stay hidden shop.t.other column.exclude.list
-- @config column.exclude.list=shop.t.other
