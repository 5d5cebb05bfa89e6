-- A logged statement names an uncaptured table first, and changes a captured one by its alias.
-- Derived from: https://github.com/estuary/connectors/pull/267

-- @config table.include.list=shop.t
CREATE TABLE u (id INT PRIMARY KEY);
INSERT INTO u VALUES (1);
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 v=1

SET binlog_format = STATEMENT;
UPDATE u JOIN t AS x USING (id) SET x.v = 9;
-- @refused binlog_format
