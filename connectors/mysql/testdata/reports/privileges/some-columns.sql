-- The user may read only one column.
-- Report: https://github.com/julien-duponchelle/python-mysql-replication/issues/299

-- @config database.user=cdc
-- @config database.password=secret
CREATE USER cdc IDENTIFIED BY 'secret';
GRANT RELOAD, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO cdc;
GRANT SELECT ON mysqltest.* TO cdc;
CREATE TABLE t (id INT PRIMARY KEY, v INT);
GRANT SELECT (v) ON shop.t TO cdc;
-- @invalid SELECT
