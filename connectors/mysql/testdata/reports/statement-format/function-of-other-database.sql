-- A function writes to a captured table from a session in another database.
-- Derived from: https://github.com/zendesk/maxwell/issues/345

CREATE TABLE t (id INT PRIMARY KEY, v INT);
CREATE DATABASE other;
CREATE FUNCTION f() RETURNS INT DETERMINISTIC BEGIN INSERT INTO shop.t VALUES (1, 1); RETURN 1; END;
-- @start

USE other;
SET binlog_format = STATEMENT;
DO shop.f();
-- @refused binlog_format
