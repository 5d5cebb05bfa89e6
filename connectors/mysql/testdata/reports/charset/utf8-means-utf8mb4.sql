-- The name utf8 means utf8mb4, and the connector is behind.
-- Manual: old_mode

-- @only mariadb
-- @start

-- @stop
SET old_mode = '';
CREATE TABLE t (id INT PRIMARY KEY, v VARCHAR(9) CHARSET utf8);
INSERT INTO t VALUES (1, '😀');
CREATE INDEX i ON t (v);
-- @start

-- @expect c t id=1 v='😀'
