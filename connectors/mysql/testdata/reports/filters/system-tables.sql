-- The server's own tables are captured, and the user may only lock tables one by one. Its log tables cannot be locked.
-- Manual: table.ignore.builtin of Debezium

-- @config event.converting.failure.handling.mode=warn
-- @slow it reads the server's own tables
-- @no-replica the server changes its own tables without the log
CREATE USER cdc IDENTIFIED BY 'secret';
GRANT SELECT, LOCK TABLES, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO cdc;
-- @config database.user=cdc
-- @config database.password=secret
-- @config table.ignore.builtin=false
-- @config database.include.list=shop,mysql
CREATE TABLE t (id INT PRIMARY KEY);
-- @start
-- @expect anything
INSERT INTO t VALUES (1);
-- @expect c t id=1
