-- The heartbeat query cannot write.
-- Derived from: https://github.com/debezium/debezium/pull/1358

-- @config database.user=cdc
-- @config database.password=secret
CREATE USER cdc IDENTIFIED BY 'secret';
GRANT SELECT, INSERT, RELOAD, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO cdc;
GRANT SELECT ON mysqltest.* TO cdc;
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @config heartbeat.interval.ms=50
-- @config heartbeat.action.query=INSERT INTO shop.t VALUES (9, 9)
-- @global read_only=1
-- @start
INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 v=1
