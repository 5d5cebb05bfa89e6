-- DELETE IGNORE cascades, and then meets a restriction.
-- Manual: foreign keys

-- @only mysql
CREATE TABLE t (id INT PRIMARY KEY, v INT);
CREATE TABLE u (id INT PRIMARY KEY, p INT, b TEXT, g INT AS (p + 1), FOREIGN KEY (p) REFERENCES t (id) ON DELETE CASCADE ON UPDATE CASCADE);
INSERT INTO t VALUES (1, 1);
INSERT INTO u (id, p, b) VALUES (1, 1, 'x');
CREATE TABLE w (id INT PRIMARY KEY, FOREIGN KEY (id) REFERENCES t (id));
INSERT INTO w VALUES (1);
-- @start
DELETE IGNORE FROM t;
-- @expect anything
