-- The history keeps only captured tables. A copy replaces one of them, and the connector restarts.
-- Report: https://github.com/apache/flink-cdc/issues/69

-- @config table.include.list=shop.t
-- @config schema.history.internal.store.only.captured.tables.ddl=true
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

CREATE TABLE tmp_t (id INT PRIMARY KEY, v INT, w INT);
RENAME TABLE t TO del_t, tmp_t TO t;
-- @restart
INSERT INTO t VALUES (1, 2, 3);
-- @expect c t id=1 v=2 w=3
