-- Each event has the statement that caused it, and not an earlier one.
-- Derived from: https://github.com/shyiko/mysql-binlog-connector-java/issues/124

-- @show source.query
-- @config include.query=true
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

-- @mysql SET binlog_rows_query_log_events = ON
BEGIN;
INSERT INTO t VALUES (1, 1);
DELETE FROM t;
COMMIT;
-- @expect c t [INSERT INTO t VALUES (1, 1)] id=1 v=1
-- @expect d t [DELETE FROM t] id=1 v=1
