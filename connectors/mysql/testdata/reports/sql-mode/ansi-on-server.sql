-- The server's own mode is ANSI. That changes what the connector's queries mean and return.
-- Report: https://github.com/go-mysql-org/go-mysql-elasticsearch/issues/15

-- @global sql_mode=ANSI
CREATE TABLE t (id INT PRIMARY KEY, v TEXT) CHARSET latin1;
-- @start

INSERT INTO t VALUES (1, 'é');
-- @expect c t id=1 v='é'
