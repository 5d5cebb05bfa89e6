-- One statement renames several tables. The history must keep all of it.
-- Report: https://github.com/debezium/debezium/pull/2359

CREATE TABLE `t-1` (id INT PRIMARY KEY, v INT);
CREATE TABLE t (id INT PRIMARY KEY, x INT);
-- @start

RENAME TABLE t TO tmp, `t-1` TO t, tmp TO `t-1`;
-- @restart
INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 v=1

INSERT INTO `t-1` VALUES (1, 2);
-- @expect c t-1 id=1 x=2
