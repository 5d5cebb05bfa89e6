-- The usual override with SELECT * is used on a table whose invisible key the server has made.
-- Derived from: https://github.com/apache/seatunnel/issues/8201

-- @only mysql
-- @show key
-- @config snapshot.select.statement.overrides=shop.t
-- @config snapshot.select.statement.overrides.shop.t=SELECT * FROM shop.t WHERE v > 0
SET sql_generate_invisible_primary_key = 1;
CREATE TABLE t (v INT);
INSERT INTO t VALUES (1), (2);
-- @start
-- @expect 2 times r t [my_row_id=$i] my_row_id=$i v=$i
