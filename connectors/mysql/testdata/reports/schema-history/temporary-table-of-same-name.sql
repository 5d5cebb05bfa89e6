-- A session that logs statements hides a table by a temporary one, and disconnects.
-- Derived from: https://github.com/percona/percona-server/pull/1184

CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

SET binlog_format = STATEMENT;
CREATE TEMPORARY TABLE t (x TEXT);
-- @disconnect
INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 v=1
