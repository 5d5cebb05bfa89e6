-- For two seconds the account has too few connections left, while the connector connects again.
-- Derived from: https://github.com/prometheus/mysqld_exporter/issues/461

CREATE USER cdc IDENTIFIED BY 'secret' WITH MAX_USER_CONNECTIONS 20;
GRANT SELECT, RELOAD, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO cdc;
-- @config database.user=cdc
-- @config database.password=secret
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start
INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 v=1
ALTER USER cdc WITH MAX_USER_CONNECTIONS 1;
SELECT MAX(id) INTO @dump FROM information_schema.processlist WHERE user = 'cdc' AND command LIKE 'Binlog Dump%';
KILL @dump;
DO SLEEP(2);
ALTER USER cdc WITH MAX_USER_CONNECTIONS 20;
INSERT INTO t VALUES (2, 2);
-- @expect c t id=2 v=2
