-- Unusual labels (hex) are read from the server and from the log.
-- Derived from: https://github.com/github/gh-ost/issues/637

SET sql_mode = '';
CREATE TABLE s (id INT PRIMARY KEY, v ENUM(0xE9, b'1100001') CHARSET latin1);
-- @start
-- @stop
CREATE TABLE t (id INT PRIMARY KEY, v ENUM(0xE9, b'1100001') CHARSET latin1);
INSERT INTO s VALUES (1, 1);
INSERT INTO t VALUES (1, 1);
ALTER TABLE t ADD w INT;
-- @start
-- @expect c s id=1 v='é'
-- @expect c t id=1 v='é'
