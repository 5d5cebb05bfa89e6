-- A table with accented labels is converted while the connector is behind.
-- Manual: CONVERT TO

CREATE TABLE t (id INT PRIMARY KEY, e ENUM('a', 'é')) CHARSET utf8mb3;
-- @start

-- @stop
ALTER TABLE t CONVERT TO CHARSET utf8mb4;
INSERT INTO t VALUES (1, 2);
CREATE INDEX i ON t (e);
-- @start

-- @expect c t id=1 e='é'
