-- A MIXED session alters a temporary table that hides a captured one.
-- Derived from: https://github.com/zendesk/maxwell/issues/2018

CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

-- @session b
SET binlog_format = MIXED;
CREATE TEMPORARY TABLE t (id INT PRIMARY KEY, v INT);
ALTER TABLE t MODIFY v INT FIRST;
ALTER TABLE t MODIFY v INT UNSIGNED AFTER id;
-- @session main
INSERT INTO t VALUES (1, -1);
-- @expect c t id=1 v=-1
