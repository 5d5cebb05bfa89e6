-- A table is loaded in another database and then replaces a captured one.
-- Report: https://github.com/zendesk/maxwell/issues/625

CREATE TABLE t (id INT PRIMARY KEY, x INT);
-- @start

CREATE DATABASE other;
CREATE TABLE other.t (id INT PRIMARY KEY, v INT);
DROP TABLE t;
RENAME TABLE other.t TO shop.t;
DROP DATABASE other;
INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 v=1
-- @replay
