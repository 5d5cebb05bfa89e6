-- A function writes to a captured table within a statement that is logged as text.
-- Derived from: https://github.com/zendesk/maxwell/issues/1155

-- @only mariadb
CREATE TABLE t (id INT PRIMARY KEY, v INT);
CREATE FUNCTION f() RETURNS INT DETERMINISTIC BEGIN INSERT INTO t VALUES (1, 1); RETURN 1; END;
-- @start
SET binlog_format = STATEMENT;
CREATE TABLE x AS VALUES (f());
-- @refused binlog_format
