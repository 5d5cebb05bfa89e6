-- A database is added to the include list. Its table was altered while it was not captured.
-- Derived from: https://github.com/debezium/debezium/pull/4561

CREATE DATABASE other;
CREATE TABLE other.t (id INT PRIMARY KEY);
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

ALTER TABLE other.t ADD w INT;
-- @config database.include.list=shop,other
-- @restart
INSERT INTO other.t VALUES (1, 2);
-- @expect c other.t id=1 w=2
