-- SET STATEMENT logs a mode under which the text was not parsed.
-- Derived from: https://github.com/zendesk/maxwell/issues/1931

-- @only mariadb
-- @start

SET STATEMENT sql_mode = 'NO_BACKSLASH_ESCAPES' FOR CREATE TABLE t (id INT PRIMARY KEY, e ENUM('a\nb', 'c'));
INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 e='a\nb'
