-- A captured table is updated through a MERGE table in another database.
-- Manual: storage engines

-- @no-replica the log lacks the rows
CREATE TABLE t (id INT PRIMARY KEY, v INT) ENGINE = MyISAM;
CREATE DATABASE other;
CREATE TABLE other.m (id INT PRIMARY KEY, v INT) ENGINE = MERGE UNION = (shop.t);
INSERT INTO t VALUES (1, 1);
-- @start
-- @expect r t id=1 v=1
UPDATE other.m SET v = 2;
DELETE FROM t;
-- @expect d t id=1 v=2
-- @warning other.m
