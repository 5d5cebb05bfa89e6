-- A database is replaced by an empty one.
-- Manual: CREATE OR REPLACE DATABASE

-- @only mariadb
-- @no-replica the log lacks the rows
CREATE TABLE t (id INT PRIMARY KEY, v INT);
INSERT INTO t VALUES (1, 1);
-- @start
-- @expect r t id=1 v=1
CREATE OR REPLACE DATABASE shop;
-- @warning shop.t
