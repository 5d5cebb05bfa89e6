-- A table with a virtual column has a TIMESTAMP whose name begins with a space. Servers remove that from an alias.
-- Manual: identifiers and aliases

-- @except 11.8 generated columns are not in row images
CREATE TABLE t (id INT PRIMARY KEY, n INT AS (id + 1) VIRTUAL, ` at` TIMESTAMP NULL);
INSERT INTO t (id, ` at`) VALUES (1, '2024-02-29 10:00:00');
-- @start
-- @expect r t id=1 n=2 ...
DELETE FROM t;
-- @expect d t id=1 n=2 ...
