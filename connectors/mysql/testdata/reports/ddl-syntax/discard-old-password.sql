-- An old password is discarded.
-- Report: https://github.com/airbytehq/airbyte/issues/48497

-- @slow it takes over a second under load
-- @only mysql
-- @config database.user=cdc
-- @config database.password=secret
CREATE USER cdc IDENTIFIED BY 'secret';
GRANT SELECT, RELOAD, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO cdc;
GRANT SELECT ON mysqltest.* TO cdc;
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start
ALTER USER cdc DISCARD OLD PASSWORD;
INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 v=1
