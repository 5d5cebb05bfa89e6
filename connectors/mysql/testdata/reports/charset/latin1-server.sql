-- The server's default is latin1. A snapshot must not get question marks for other characters.
-- Report: https://github.com/estuary/connectors/pull/3662

-- @global character_set_server=latin1
CREATE TABLE t (id INT PRIMARY KEY, v TEXT CHARSET utf8mb4);
INSERT INTO t VALUES (1, '😀ж');
-- @start
-- @expect r t id=1 v='😀ж'
