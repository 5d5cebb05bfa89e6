-- A child does not inherit the primary key. If it is published with its parent, it can't be updated.
-- Derived from: https://github.com/dimitri/pgcopydb/issues/537

-- @config table.include.list=public.parent
CREATE TABLE parent (id int PRIMARY KEY);
CREATE TABLE child () INHERITS (parent);
-- @start
INSERT INTO child VALUES (1);
UPDATE child SET id = 2;
INSERT INTO parent VALUES (3);
-- @expect c parent id=3
