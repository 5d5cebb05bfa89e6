-- A table with a hashed column is replaced as gh-ost does it, and later renamed in two steps.
-- Manual: column.mask.hash

-- @config column.mask.hash.v2.SHA-256.with.salt.pepper=shop.t.a
CREATE TABLE t (id INT PRIMARY KEY, a TEXT);
-- @start
CREATE TABLE _t_gho LIKE t;
RENAME TABLE t TO _t_del, _t_gho TO t;
-- @warning clear _t_del
RENAME TABLE t TO step, step TO u;
INSERT INTO u VALUES (1, 'secret');
-- @refused clear shop.t.a shop.u.a column.mask.hash
