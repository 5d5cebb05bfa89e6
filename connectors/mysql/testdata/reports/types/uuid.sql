-- The log has a UUID as bytes, without the zeros at its end.
-- Report: https://github.com/debezium/debezium/pull/6422

-- @only mariadb
CREATE TABLE t (id INT PRIMARY KEY, u UUID);
-- @start

INSERT INTO t VALUES (1, '123e4567-e89b-12d3-a456-426614170000');
-- @expect c t id=1 u='123e4567-e89b-12d3-a456-426614170000'
