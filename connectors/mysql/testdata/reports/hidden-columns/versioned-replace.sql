-- REPLACE and upserts on a versioned table.
-- Manual: system versioning

-- @only mariadb
CREATE TABLE t (id INT PRIMARY KEY, v INT UNIQUE) WITH SYSTEM VERSIONING;
-- @start

INSERT INTO t VALUES (1, 1);
INSERT INTO t VALUES (2, 2);
REPLACE t VALUES (1, 2);
INSERT INTO t VALUES (1, 5) ON DUPLICATE KEY UPDATE v = 6;
UPDATE t SET id = 9;
-- @expect anything
