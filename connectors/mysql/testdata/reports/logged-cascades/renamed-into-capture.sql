-- A table with a cascade is built elsewhere and renamed into the capture.
-- Manual: foreign keys

-- @only mariadb
-- @no-replica the log lacks the rows
CREATE TABLE t (id INT PRIMARY KEY, v INT);
INSERT INTO t VALUES (1, 1);
-- @start
-- @expect r t id=1 v=1
CREATE DATABASE other;
CREATE TABLE other.u (id INT PRIMARY KEY, FOREIGN KEY (id) REFERENCES shop.t (id) ON DELETE CASCADE);
RENAME TABLE other.u TO u;
INSERT INTO u VALUES (1);
-- @expect c u id=1
DELETE FROM t;
-- @expect d t id=1 v=1
-- @expect d u id=1
