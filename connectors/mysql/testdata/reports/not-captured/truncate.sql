-- A table that nobody captures is truncated.
-- Report: https://github.com/bakwc/mysql_ch_replicator/issues/216

-- @config skipped.operations=none
-- @config table.include.list=shop.t
CREATE TABLE u (id INT);
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

TRUNCATE u;
INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 v=1
