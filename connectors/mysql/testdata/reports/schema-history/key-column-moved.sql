-- A column is added in front of the key column.
-- Report: https://github.com/bakwc/mysql_ch_replicator/pull/79

-- @show key
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

ALTER TABLE t ADD a INT FIRST;
INSERT INTO t VALUES (7, 1, 2);
-- @expect c t [id=1] a=7 id=1 v=2
