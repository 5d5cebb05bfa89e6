-- The user has its privileges through a role.
-- Derived from: https://github.com/risingwavelabs/risingwave/issues/11906

-- @config database.user=cdc
-- @config database.password=secret
CREATE USER cdc IDENTIFIED BY 'secret';
CREATE ROLE readers;
GRANT SELECT, RELOAD, SHOW DATABASES, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO readers;
GRANT readers TO cdc;
-- @mysql SET DEFAULT ROLE readers TO cdc
-- @mariadb SET DEFAULT ROLE readers FOR cdc
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 v=1
