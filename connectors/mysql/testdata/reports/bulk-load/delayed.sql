-- A delayed insert is logged by another thread.
-- Manual: INSERT DELAYED

CREATE TABLE t (id INT PRIMARY KEY, v INT) ENGINE = MyISAM;
-- @start
INSERT DELAYED INTO t VALUES (1, 1);
DO SLEEP(0.3);
FLUSH TABLES;
-- @expect c t id=1 v=1
