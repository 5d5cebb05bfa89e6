-- The key of older changes must be the one of their time, and not that of the catalog.
-- Derived from: https://github.com/eulerto/wal2json/issues/43

-- @show key
-- @no-replica the key changes
CREATE TABLE t (a int PRIMARY KEY, b int);
-- @start
-- @stop

INSERT INTO t VALUES (1, 2);
DELETE FROM t;
ALTER TABLE t DROP CONSTRAINT t_pkey, ADD PRIMARY KEY (b);
INSERT INTO t VALUES (3, 4);
-- @start
-- @expect c t [a=1] a=1 b=2
-- @expect d t [a=1] a=1 ...
-- @expect c t [b=4] a=3 b=4
