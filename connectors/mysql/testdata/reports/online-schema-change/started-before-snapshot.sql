-- A migration is under way when the connector starts for the first time.
-- Derived from: https://github.com/github/gh-ost/issues/544

-- @config table.include.list=shop.t
CREATE TABLE _t_gho (id INT PRIMARY KEY, v INT, w INT);
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

-- @stop
RENAME TABLE t TO _t_del, _t_gho TO t;
INSERT INTO t VALUES (1, 2, 3);
ALTER TABLE t DROP v;
-- @start
-- @expect c t id=1 v=2 w=3
