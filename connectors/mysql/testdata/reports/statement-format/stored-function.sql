-- A stored function changes a captured table. The log shows only a SELECT of the function.
-- Derived from: https://github.com/dbtrail/dbtrail/issues/776

CREATE TABLE t (id INT PRIMARY KEY, v INT);
CREATE FUNCTION f() RETURNS INT DETERMINISTIC BEGIN INSERT INTO t VALUES (1, 1); RETURN 1; END;
-- @start

SET binlog_format = STATEMENT;
DO f();
-- @refused binlog_format
