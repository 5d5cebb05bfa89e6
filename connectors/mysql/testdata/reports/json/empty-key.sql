-- An object's only key is empty.
-- Report: https://github.com/shyiko/mysql-binlog-connector-java/issues/170

-- @only mysql
CREATE TABLE t (id INT PRIMARY KEY, j JSON);
-- @start

INSERT INTO t VALUES (1, '{"rate": {"": 0}}');
-- @expect c t id=1 j='{"rate": {"": 0}}'
