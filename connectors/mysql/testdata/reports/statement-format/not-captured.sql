-- Statements change a table that nobody captures. They bring events for variables and random seeds with them.
-- Report: https://github.com/estuary/connectors/pull/267

-- @config table.include.list=shop.t
CREATE TABLE u (id INT AUTO_INCREMENT PRIMARY KEY, v DOUBLE);
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

SET binlog_format = STATEMENT, @x = 1;
INSERT INTO u (v) VALUES (RAND()), (@x);
UPDATE u SET v = 1;
DELETE FROM u;
SET binlog_format = ROW;
INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 v=1
