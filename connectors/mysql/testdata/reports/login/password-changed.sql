-- The password is changed while the task runs.
-- Report: https://github.com/apache/flink-cdc/pull/4182

CREATE USER cdc IDENTIFIED BY 'secret';
GRANT SELECT, RELOAD, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO cdc;
-- @config database.user=cdc
-- @config database.password=secret
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start
INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 v=1
ALTER USER cdc IDENTIFIED BY 'other';
-- @kill-connections
INSERT INTO t VALUES (2, 2);
-- @refused database.password
-- @config database.password=other
-- @start
-- @expect c t id=2 v=2
