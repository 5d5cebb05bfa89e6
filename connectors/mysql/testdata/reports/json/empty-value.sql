-- A column that can't be null gets no value. It is stored without bytes, and read as JSON's null.
-- Report: https://github.com/krowinski/php-mysql-replication/pull/96

-- @only mysql
CREATE TABLE t (id INT PRIMARY KEY, j JSON NOT NULL);
-- @start

INSERT IGNORE INTO t VALUES (1, NULL);
-- @expect c t id=1 j='null'
