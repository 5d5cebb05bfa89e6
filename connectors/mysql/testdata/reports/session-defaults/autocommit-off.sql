-- The connector's sessions begin with autocommit=0.
-- Derived from: https://github.com/apache/flink-cdc/issues/1926

-- @config database.user=cdc
-- @config database.password=secret
CREATE USER cdc IDENTIFIED BY 'secret';
GRANT SELECT, RELOAD, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO cdc;
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @global init_connect='SET autocommit=0'
INSERT INTO t VALUES (1, 1);
-- @start
-- @expect r t id=1 v=1
SET lock_wait_timeout = 3;
ALTER TABLE t FORCE;
INSERT INTO t VALUES (2, 2);
-- @expect c t id=2 v=2
