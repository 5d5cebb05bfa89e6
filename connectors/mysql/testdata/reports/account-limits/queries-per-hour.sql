-- The account's queries of this hour are used up for a moment.
-- Derived from: https://github.com/tecnickcom/tcexam/issues/94

CREATE USER cdc IDENTIFIED BY 'secret' WITH MAX_QUERIES_PER_HOUR 100000;
GRANT SELECT, RELOAD, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO cdc;
-- @config database.user=cdc
-- @config database.password=secret
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start
INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 v=1
ALTER USER cdc WITH MAX_QUERIES_PER_HOUR 1;
FLUSH TABLES;
INSERT INTO t VALUES (2, 2);
DO SLEEP(1);
ALTER USER cdc WITH MAX_QUERIES_PER_HOUR 100000;
FLUSH USER_RESOURCES;
-- @expect c t id=2 v=2
