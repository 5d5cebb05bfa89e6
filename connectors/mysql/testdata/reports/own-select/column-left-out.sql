-- An override leaves out a column.
-- Manual: snapshot.select.statement.overrides

-- @config snapshot.select.statement.overrides=shop.t
-- @config snapshot.select.statement.overrides.shop.t=SELECT id FROM shop.t
CREATE TABLE t (id INT PRIMARY KEY, v INT);
INSERT INTO t VALUES (1, 1);
-- @start
-- @expect r t id=1 v=null
-- @warning SELECT shop.t.v
