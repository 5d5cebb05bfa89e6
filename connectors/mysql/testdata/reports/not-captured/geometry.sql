-- A table that nobody captures has spatial columns and a rare character set.
-- Derived from: https://github.com/blackbeam/rust-mysql-simple/issues/282

-- @config table.include.list=shop.t
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

CREATE TABLE u (g GEOMETRY NOT NULL, c CHAR(1) CHARSET keybcs2, SPATIAL KEY (g));
INSERT INTO u VALUES (POINT(1, 2), 'a');
INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 v=1
