-- Labels contain a comma, a quote or a backslash, or are empty.
-- Report: https://github.com/debezium/debezium/pull/7565

CREATE TABLE t (id INT PRIMARY KEY, e ENUM('a,b', 'it''s', 'c\\', '', 'z'));
-- @start

-- @restart
INSERT INTO t VALUES (1, 1), (2, 2), (3, 3), (4, 4), (5, 5);
-- @expect c t id=1 e='a,b'
-- @expect c t id=2 e='it's'
-- @expect c t id=3 e='c\\'
-- @expect c t id=4 e=''
-- @expect c t id=5 e='z'
