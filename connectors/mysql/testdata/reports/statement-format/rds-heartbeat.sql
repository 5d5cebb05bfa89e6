-- A hosted server logs its own heartbeat as a statement, in another database.
-- Report: https://github.com/vitessio/vitess/pull/5966

CREATE DATABASE rds;
CREATE TABLE rds.rds_heartbeat2 (id INT PRIMARY KEY, value BIGINT);
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

SET binlog_format = STATEMENT;
INSERT INTO rds.rds_heartbeat2(id, value) values (1, 5) ON DUPLICATE KEY UPDATE value = 5;
SET binlog_format = ROW;
INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 v=1
