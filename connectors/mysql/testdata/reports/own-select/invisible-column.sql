-- The usual override with SELECT * is used on a table with an invisible column.
-- Derived from: https://github.com/apache/seatunnel/issues/8201

-- @config snapshot.select.statement.overrides=shop.t
-- @config snapshot.select.statement.overrides.shop.t=SELECT * FROM shop.t WHERE id > 0
CREATE TABLE t (id INT PRIMARY KEY, v INT NOT NULL DEFAULT 0 INVISIBLE);
INSERT INTO t (id, v) VALUES (1, 7);
-- @start
-- @expect r t id=1 v=7
