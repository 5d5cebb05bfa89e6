-- Only one column is versioned, which makes the table versioned without a table option.
-- Derived from: https://github.com/Schema-Smith/SchemaSmith/issues/408

-- @only mariadb
-- @start

CREATE TABLE t (id INT PRIMARY KEY, v INT WITH SYSTEM VERSIONING, w INT);
INSERT INTO t VALUES (1, 2, 3);
-- @expect c t id=1 v=2 w=3

UPDATE t SET w = 4;
UPDATE t SET v = 5;
-- @expect u t id=1 v=2 w=4
-- @expect u t id=1 v=5 w=4
