-- The whole server uses the mixed format. Validation says so.
-- Report: https://github.com/shyiko/mysql-binlog-connector-java/issues/22

-- @global binlog_format=MIXED
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @invalid binlog_format
