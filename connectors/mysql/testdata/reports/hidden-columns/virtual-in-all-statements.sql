-- Virtual columns must be right in both images.
-- Manual: generated columns

-- @except 11.8 generated columns are not in row images
CREATE TABLE t (id INT PRIMARY KEY, v INT, g TEXT AS (CONCAT('x', v)) VIRTUAL, h INT AS (v + 1) VIRTUAL);
-- @start

INSERT INTO t (id, v) VALUES (1, 1), (2, 2);
UPDATE t SET v = v + 5;
REPLACE t (id, v) VALUES (1, 3);
INSERT INTO t (id, v) VALUES (2, 0) ON DUPLICATE KEY UPDATE v = 9;
UPDATE t, (SELECT 1 a) x SET v = 20 WHERE id = a;
DELETE FROM t WHERE id = 2;
-- @expect anything
