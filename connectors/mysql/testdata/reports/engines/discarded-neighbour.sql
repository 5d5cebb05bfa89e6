-- A table that is not captured has no tablespace.
-- Manual: storage engines

-- @config table.include.list=shop.t
CREATE TABLE t (id INT PRIMARY KEY, v INT);
CREATE TABLE u LIKE t;
ALTER TABLE u DISCARD TABLESPACE;
INSERT INTO t VALUES (1, 1);
-- @start
-- @expect r t id=1 v=1
INSERT INTO t VALUES (2, 2);
-- @expect c t id=2 v=2
