-- A column inherits the character set that its database had when the table was created.
-- Report: https://github.com/debezium/debezium/pull/97

-- @start

-- @stop
ALTER DATABASE shop CHARACTER SET cp1251;
CREATE TABLE t (id INT PRIMARY KEY, v TEXT);
ALTER DATABASE shop CHARACTER SET latin1;
INSERT INTO t VALUES (1, 'ж');
-- @start
-- @expect c t id=1 v='ж'
