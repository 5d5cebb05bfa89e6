-- As database-ensured, with the default snapshot mode: the user could not see the database at the first start.
-- Derived from: https://github.com/zendesk/maxwell/issues/1359

-- @config database.user=cdc
CREATE USER cdc;
GRANT RELOAD, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO cdc;
GRANT SELECT ON mysqltest.* TO cdc;
ALTER DATABASE shop CHARSET cp1251;
-- @start
-- @stop
GRANT SELECT ON shop.* TO cdc;
CREATE DATABASE IF NOT EXISTS shop;
CREATE TABLE t (id INT PRIMARY KEY, v TEXT);
INSERT INTO t VALUES (1, 'да');
ALTER TABLE t ADD w INT;
-- @start
-- @expect c t id=1 v='да'
