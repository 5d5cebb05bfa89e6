-- The password expires while the task runs.
-- Derived from: https://github.com/dbcli/mycli/issues/440

CREATE USER cdc IDENTIFIED BY 'secret';
GRANT SELECT, RELOAD, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO cdc;
-- @config database.user=cdc
-- @config database.password=secret
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start
INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 v=1
ALTER USER cdc PASSWORD EXPIRE;
-- @kill-connections
-- @refused expired
