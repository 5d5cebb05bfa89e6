-- A MIXED session truncates a temporary table that hides a captured one.
-- Derived from: https://github.com/zendesk/maxwell/issues/2018

-- @config skipped.operations=none
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 v=1
SET binlog_format = MIXED;
CREATE TEMPORARY TABLE t (id INT);
TRUNCATE t;
-- @expect nothing
