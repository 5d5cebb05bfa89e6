-- Unusual labels (hex-utf16) are read from the server and from the log.
-- Derived from: https://github.com/github/gh-ost/issues/637

SET sql_mode = '';
CREATE TABLE s (id INT PRIMARY KEY, v ENUM(0x0061, 0x044F) CHARSET utf16);
-- @start
-- @stop
CREATE TABLE t (id INT PRIMARY KEY, v ENUM(0x0061, 0x044F) CHARSET utf16);
INSERT INTO s VALUES (1, 2);
INSERT INTO t VALUES (1, 2);
ALTER TABLE t ADD w INT;
-- @start
-- @expect c s id=1 v='я'
-- @expect c t id=1 v='я'
