-- A minimal image of a table with over eight columns has a shorter null bitmap. Nobody captures the table.
-- Report: https://github.com/zendesk/open-replicator/pull/13

-- @config table.include.list=shop.t
CREATE TABLE u (id INT PRIMARY KEY, a INT, b INT, c INT, d INT, e INT, f INT, g INT, h INT, i INT);
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

SET binlog_row_image = MINIMAL;
INSERT INTO u (id) VALUES (1);
UPDATE u SET i = 1;
SET binlog_row_image = FULL;
INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 v=1
