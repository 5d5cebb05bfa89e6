-- A table is renamed out of the capture, and an empty one takes its name.
-- Manual: RENAME TABLE

-- @no-replica the log has no rows
-- @config table.include.list=shop.t
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start
INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 v=1
RENAME TABLE t TO archive;
CREATE TABLE t LIKE archive;
-- @warning shop.t
