-- A table that nobody captures has fractions in the old format, whose size the log does not tell.
-- Derived from: https://github.com/apache/flink-cdc/issues/1851

-- @only mariadb
-- @global mysql56_temporal_format=OFF
-- @config table.include.list=shop.t
CREATE TABLE u (a DATETIME(2), b TIME(5), c TIMESTAMP(3) NULL);
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

INSERT INTO u VALUES (NOW(), '1:2:3', NOW());
INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 v=1
