-- Cascades from UPDATE and REPLACE reach a virtual column.
-- Manual: foreign keys

-- @since 9.6 cascades are not logged
-- @only mysql
CREATE TABLE t (id INT PRIMARY KEY, v INT);
CREATE TABLE u (id INT PRIMARY KEY, p INT, b TEXT, g INT AS (p + 1), FOREIGN KEY (p) REFERENCES t (id) ON DELETE CASCADE ON UPDATE CASCADE);
INSERT INTO t VALUES (1, 1);
INSERT INTO u (id, p, b) VALUES (1, 1, 'x');
-- @start
UPDATE t SET id = 2;
REPLACE INTO t VALUES (2, 3);
-- @expect anything
