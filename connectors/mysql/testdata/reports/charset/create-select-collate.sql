-- The new table names only a collation.
-- Manual: CREATE TABLE ... SELECT

-- @start

CREATE TABLE t (id INT PRIMARY KEY, v TEXT) COLLATE cp1251_bin SELECT 1 id, 'я' v;
-- @expect c t id=1 v='я'
