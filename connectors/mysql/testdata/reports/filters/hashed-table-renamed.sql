-- A table with a hashed column is replaced as gh-ost does it, and later renamed in two steps.
-- Manual: column.mask.hash

-- @no-replica a new connector does not know the old name
-- @config column.mask.hash.v2.SHA-256.with.salt.pepper=shop.t.a
CREATE TABLE t (id INT PRIMARY KEY, a TEXT);
-- @start
CREATE TABLE _t_gho LIKE t;
RENAME TABLE t TO _t_del, _t_gho TO t;
-- @warning _t_del work table
RENAME TABLE t TO step, step TO u;
INSERT INTO u VALUES (1, 'secret');
-- @expect c u id=1 a='744a9101f7182a6ae0d978121ff74e33cac8d2832579c0637c1c37e9bbb6c065'
-- @warning stay hidden shop.t shop.u.a column.mask.hash
