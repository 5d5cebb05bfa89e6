-- The user cannot see one captured table, whose old rows are then missing.
-- Manual: GRANT

-- @config database.user=cdc
-- @config database.password=secret
CREATE USER cdc IDENTIFIED BY 'secret';
GRANT RELOAD, SHOW DATABASES, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO cdc;
GRANT SELECT ON mysqltest.* TO cdc;
CREATE TABLE t (id INT PRIMARY KEY, v INT);
INSERT INTO t VALUES (1, 1);
CREATE TABLE a (id INT PRIMARY KEY);
GRANT SELECT ON shop.a TO cdc;
-- @config table.include.list=shop.a,shop.t
-- @start

-- @invalid shop.t
