-- The number of the log file gets a seventh digit.
-- Report: https://github.com/apache/flink-cdc/pull/4358

-- @mysql RESET BINARY LOGS AND GTIDS TO 999999
-- @mariadb RESET MASTER TO 999999
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start
INSERT INTO t VALUES (1, 1);
FLUSH BINARY LOGS;
ALTER TABLE t ADD w INT;
INSERT INTO t VALUES (2, 2, 2);
-- @expect c t id=1 v=1
-- @expect c t id=2 v=2 w=2
-- @replay
