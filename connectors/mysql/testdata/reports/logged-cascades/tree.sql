-- A delete cascades within one table.
-- Manual: foreign keys

-- @since 9.6 cascades are not logged
-- @only mysql
CREATE TABLE t (id INT PRIMARY KEY, v INT, FOREIGN KEY (v) REFERENCES t (id) ON DELETE CASCADE);
INSERT INTO t VALUES (1, NULL), (2, 1), (3, 2);
-- @start
DELETE FROM t WHERE id = 1;
-- @expect anything
