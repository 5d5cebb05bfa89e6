-- A table with rows is dropped and made again. Something must say that the rows are gone.
-- Manual: DROP TABLE

-- @no-replica the log has no rows
-- @config skipped.operations=none
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 v=1
DROP TABLE t;
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @warning shop.t
