-- An override has stars in a derived table, a join and a UNION, and the table has an invisible column.
-- Manual: snapshot.select.statement.overrides

-- @config snapshot.select.statement.overrides=shop.t
-- @config snapshot.select.statement.overrides.shop.t=SELECT * FROM (SELECT x.* FROM (SELECT 1 n) o JOIN `shop`.`t` AS x ON x.id = n) d UNION SELECT *, v FROM shop.t WHERE id = 2;
CREATE TABLE t (id INT PRIMARY KEY, b BIT(64), v INT INVISIBLE);
INSERT INTO t (id, b, v) VALUES (1, ~0, 1), (2, ~0, 2);
-- @start
-- @expect 2 times r t id=$i b=0xffffffffffffffff v=$i
