-- The password cache is emptied before a new login without TLS.
-- Report: https://github.com/risingwavelabs/risingwave/issues/25617

CREATE USER cdc IDENTIFIED BY 'a-password-with-more-than-32-characters-§';
GRANT SELECT, RELOAD, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO cdc;
-- @config database.user=cdc
-- @config database.password=a-password-with-more-than-32-characters-§
-- @config database.ssl.mode=disabled
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start
INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 v=1
FLUSH PRIVILEGES;
-- @kill-connections
INSERT INTO t VALUES (2, 2);
-- @expect c t id=2 v=2
