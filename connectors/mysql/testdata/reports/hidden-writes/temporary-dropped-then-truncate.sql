-- After a temporary table is dropped, the real one of its name is truncated.
-- Manual: CREATE TEMPORARY TABLE

-- @config skipped.operations=none
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start
SET binlog_format = STATEMENT;
CREATE TEMPORARY TABLE t (a INT);
DROP TABLE t;
TRUNCATE t;
-- @expect t t
