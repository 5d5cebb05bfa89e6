-- The user has the documented privileges, which do not include LOCK TABLES.
-- Report: https://github.com/risingwavelabs/risingwave/issues/11906

-- @config database.user=cdc
-- @config database.password=secret
CREATE USER cdc IDENTIFIED BY 'secret';
GRANT SELECT, RELOAD, SHOW DATABASES, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO cdc;
CREATE TABLE t (id INT PRIMARY KEY, v INT);
INSERT INTO t VALUES (1, 1);
-- @start
-- @expect r t id=1 v=1

INSERT INTO t VALUES (2, 2);
-- @expect c t id=2 v=2
