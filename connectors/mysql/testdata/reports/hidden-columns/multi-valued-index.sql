-- An index on a JSON array is a hidden column of a special type.
-- Manual: MySQL, multi-valued indexes

-- @only mysql
CREATE TABLE t (id INT PRIMARY KEY, j JSON, INDEX ((CAST(j AS UNSIGNED ARRAY))));
-- @start

INSERT INTO t VALUES (1, '[1, 2]');
UPDATE t SET j = '[3]';
-- @expect c t id=1 j='[1, 2]'
-- @expect u t id=1 j='[3]'
