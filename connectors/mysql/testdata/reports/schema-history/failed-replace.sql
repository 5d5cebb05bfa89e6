-- CREATE OR REPLACE fails after it dropped the table.
-- Manual: CREATE OR REPLACE

-- @only mariadb
CREATE TABLE t (id INT PRIMARY KEY, x INT);
-- @start

-- @stop
-- @fails 1062 CREATE OR REPLACE TABLE t (id INT PRIMARY KEY) SELECT 1 id UNION ALL SELECT 1
CREATE TABLE IF NOT EXISTS t (id INT PRIMARY KEY, v INT);
INSERT INTO t VALUES (1, 1);
-- @start

-- @expect c t id=1 v=1
