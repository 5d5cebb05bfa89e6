-- A table that the user could not see at first is added to the capture.
-- Derived from: https://github.com/pingcap/dm/issues/1697

-- @config database.user=cdc
-- @config database.password=secret
CREATE USER cdc IDENTIFIED BY 'secret';
GRANT RELOAD, SHOW DATABASES, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO cdc;
GRANT SELECT ON mysqltest.* TO cdc;
CREATE TABLE t (id INT PRIMARY KEY, e ENUM('new', 'failed', 'paid'));
-- @start

GRANT SELECT ON shop.* TO cdc;
-- @restart
CREATE TABLE IF NOT EXISTS t (id INT PRIMARY KEY, e ENUM('new', 'paid'));
INSERT INTO t VALUES (1, 'failed');
-- @expect c t id=1 e='failed'
