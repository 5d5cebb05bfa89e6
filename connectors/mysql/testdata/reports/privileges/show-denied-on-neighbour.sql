-- The user sees a table that is not captured, but may not ask for its definition.
-- Report: https://github.com/apache/flink-cdc/issues/180

-- @config database.user=cdc
-- @config database.password=secret
CREATE USER cdc IDENTIFIED BY 'secret';
GRANT RELOAD, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO cdc;
GRANT SELECT ON mysqltest.* TO cdc;
-- @config table.include.list=shop.t
CREATE TABLE t (id INT PRIMARY KEY, v INT);
INSERT INTO t VALUES (1, 1);
CREATE TABLE z (a INT, b INT);
GRANT SELECT (a) ON shop.z TO cdc;
GRANT SELECT ON shop.t TO cdc;
-- @start
-- @expect r t id=1 v=1
INSERT INTO z VALUES (1, 1);
INSERT INTO t VALUES (2, 2);
-- @expect c t id=2 v=2
