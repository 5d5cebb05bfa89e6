-- TRUNCATE of a MERGE table in another database empties a captured one.
-- Manual: storage engines

-- @no-replica the log lacks the rows
CREATE TABLE t (id INT PRIMARY KEY, v INT) ENGINE = MyISAM;
CREATE DATABASE other;
CREATE TABLE other.m (id INT PRIMARY KEY, v INT) ENGINE = MERGE UNION = (shop.t);
INSERT INTO t VALUES (1, 1);
-- @start
-- @expect r t id=1 v=1
TRUNCATE other.m;
INSERT INTO t VALUES (1, 2);
-- @expect c t id=1 v=2
-- @warning other.m
