-- SELECT is revoked after the snapshot.
-- Derived from: https://github.com/julien-duponchelle/python-mysql-replication/issues/116

-- @no-replica the table is unreadable
-- @config database.user=cdc
-- @config database.password=secret
CREATE USER cdc IDENTIFIED BY 'secret';
GRANT RELOAD, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO cdc;
GRANT SELECT ON mysqltest.* TO cdc;
CREATE TABLE t (id INT PRIMARY KEY, v INT);
GRANT SELECT ON shop.t TO cdc;
-- @start
REVOKE SELECT ON shop.t FROM cdc;
INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 v=1
