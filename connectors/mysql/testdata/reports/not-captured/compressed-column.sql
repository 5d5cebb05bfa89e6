-- A table that nobody captures has compressed columns.
-- Report: https://github.com/github/gh-ost/issues/1012

-- @only mariadb
-- @config table.include.list=shop.t
CREATE TABLE u (a VARCHAR(500) COMPRESSED, b BLOB COMPRESSED);
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

INSERT INTO u VALUES (REPEAT('a', 400), 'b');
INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 v=1
