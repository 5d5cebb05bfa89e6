-- An application stores UTF-8 in a latin1 column. The server's latin1 maps every byte, even those that Windows-1252
-- lacks.
-- Report: https://github.com/shyiko/mysql-binlog-connector-java/issues/294

CREATE TABLE t (id INT PRIMARY KEY, v VARCHAR(9) CHARSET latin1);
-- @start

INSERT INTO t VALUES (1, X'e38182809d');
-- @expect c t id=1 v='ã\u0081‚€\u009d'
