-- A session in an uncaptured database alters a captured table, and its own table of the same name.
-- Report: https://github.com/debezium/debezium/pull/49

CREATE DATABASE other;
CREATE TABLE other.t (id INT, v INT);
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

USE other;
ALTER TABLE shop.t ADD w INT;
ALTER TABLE t DROP v;
USE shop;
INSERT INTO t VALUES (1, 2, 3);
-- @expect c t id=1 v=2 w=3
