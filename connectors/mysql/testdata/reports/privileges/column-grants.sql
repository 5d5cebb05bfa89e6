-- The user may read only the columns that are captured.
-- Report: https://github.com/estuary/flow/pull/3085

-- @config database.user=cdc
-- @config database.password=secret
CREATE USER cdc IDENTIFIED BY 'secret';
GRANT RELOAD, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO cdc;
GRANT SELECT ON mysqltest.* TO cdc;
-- @config column.exclude.list=shop.t.secret
CREATE TABLE t (id INT PRIMARY KEY, secret INT, v INT);
GRANT SELECT (id, v) ON shop.t TO cdc;
INSERT INTO t VALUES (1, 9, 1);
-- The server hides the definition, without which the log cannot be read.
-- @start
-- @refused GRANT SELECT `shop`.`t`

GRANT SELECT ON shop.t TO cdc;
-- @start
-- @expect r t id=1 v=1
INSERT INTO t VALUES (2, 9, 2);
-- @expect c t id=2 v=2
