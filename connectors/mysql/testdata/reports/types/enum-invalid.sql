-- A value that an ENUM does not list is stored as index 0, which is the empty string.
-- Report: https://github.com/datazip-inc/olake/issues/876

CREATE TABLE t (id INT PRIMARY KEY, e ENUM('a', 'b'));
-- @start

INSERT IGNORE INTO t VALUES (1, 'x');
-- @expect c t id=1 e=''
