-- CONVERT TO CHARSET is the short form. The connector is behind.
-- Report: https://github.com/debezium/debezium/pull/6862

CREATE TABLE t (id INT PRIMARY KEY, v TEXT) CHARSET latin1;
-- @start
-- @stop
ALTER TABLE t CONVERT TO CHARSET utf8mb4;
INSERT INTO t VALUES (1, 'é');
ALTER TABLE t ADD later INT;
-- @start
-- @expect c t id=1 v='é'
