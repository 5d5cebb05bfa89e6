-- Labels contain parentheses.
-- Report: https://github.com/debezium/debezium/pull/138

CREATE TABLE t (id INT PRIMARY KEY, e ENUM('a)', '(b)'), s SET('x(', ')y'));
-- @start

INSERT INTO t VALUES (1, 2, 3);
-- @expect c t id=1 e='(b)' s='x(,)y'
