-- ALTER TABLE discards all rows by changing the engine, without row events.
-- Manual: BLACKHOLE

-- @only mysql
-- @no-replica the log has no rows
SET sql_mode = '';
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start
INSERT INTO t VALUES (1, 7);
-- @expect c t ...
ALTER TABLE t ENGINE=BLACKHOLE;
-- @warning shop.t
