-- An override leaves out the key, so all rows would get the same one.
-- Manual: snapshot.select.statement.overrides

-- @config snapshot.select.statement.overrides=shop.t
-- @config snapshot.select.statement.overrides.shop.t=SELECT v FROM shop.t
CREATE TABLE t (id INT PRIMARY KEY, v INT);
INSERT INTO t VALUES (1, 1);
-- @start
-- @refused key id snapshot.select.statement.overrides
