-- CREATE TABLE ... SELECT is logged as typed, so the log lacks the new table's rows.
-- Derived from: https://github.com/dbtrail/dbtrail/issues/776

-- @only mariadb
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

SET binlog_format = STATEMENT;
CREATE TABLE u AS SELECT 1 AS id;
-- @refused binlog_format
