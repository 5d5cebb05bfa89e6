-- pt-online-schema-change keeps its copy current with triggers. Each change must be sent once.
-- Report: https://github.com/apache/flink-cdc/pull/3668

-- @config table.include.list=shop.t
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

CREATE TABLE _t_new (id INT PRIMARY KEY, v INT);
ALTER TABLE _t_new ADD w INT;
CREATE TRIGGER pt_osc_ins AFTER INSERT ON t FOR EACH ROW REPLACE INTO _t_new (id, v) VALUES (NEW.id, NEW.v);
INSERT INTO t VALUES (5, 5);
-- @expect c t id=5 v=5

RENAME TABLE t TO _t_old, _t_new TO t;
DROP TABLE IF EXISTS _t_old;
INSERT INTO t VALUES (1, 2, 3);
-- @expect c t id=1 v=2 w=3
