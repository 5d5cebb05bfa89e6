-- The length of a CHAR above 255 bytes is mixed into its type code.
-- Report: https://github.com/jeremycole/mysql_binlog/pull/1

CREATE TABLE t (id INT PRIMARY KEY, a CHAR(255), b CHAR(64), c VARCHAR(63), d VARCHAR(64));
-- @start

INSERT INTO t VALUES (1, 'a ', 'b', 'c ', 'd');
-- @expect c t id=1 a='a' b='b' c='c ' d='d'
