-- Unusual labels (duplicates) are read from the server and from the log.
-- Derived from: https://github.com/github/gh-ost/issues/637

SET sql_mode = '';
CREATE TABLE s (id INT PRIMARY KEY, v SET('a', 'A', 'b'));
-- @start
-- @stop
CREATE TABLE t (id INT PRIMARY KEY, v SET('a', 'A', 'b'));
INSERT INTO s VALUES (1, 6);
INSERT INTO t VALUES (1, 6);
ALTER TABLE t ADD w INT;
-- @start
-- @expect c s id=1 v='A,b'
-- @expect c t id=1 v='A,b'
