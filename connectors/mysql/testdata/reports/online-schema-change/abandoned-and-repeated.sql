-- One migration is abandoned, and two more follow, while the connector is stopped.
-- Report: https://github.com/apache/flink-cdc/pull/4064

-- @config table.include.list=shop.t
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

-- @stop
CREATE TABLE _t_gho LIKE t;
ALTER TABLE _t_gho ADD never INT;
DROP TABLE _t_gho;
CREATE TABLE _t_gho LIKE t;
ALTER TABLE _t_gho ADD x INT;
RENAME TABLE t TO _t_del1, _t_gho TO t;
INSERT INTO t VALUES (5, 6, 7);
CREATE TABLE _t_gho LIKE t;
ALTER TABLE _t_gho CHANGE x w INT;
INSERT INTO _t_gho SELECT * FROM t;
RENAME TABLE t TO _t_del2, _t_gho TO t;
-- @start
-- @expect c t id=5 v=6 x=7

INSERT INTO t VALUES (1, 2, 3);
-- @expect c t id=1 v=2 w=3
