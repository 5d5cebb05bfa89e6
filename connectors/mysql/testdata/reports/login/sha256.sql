-- The account uses sha256_password, with a long password.
-- Report: https://github.com/apache/flink-cdc/issues/1780

-- @only mysql
CREATE USER cdc IDENTIFIED WITH sha256_password BY 'a-password-with-more-than-32-characters-§';
GRANT SELECT, RELOAD, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO cdc;
-- @config database.user=cdc
-- @config database.password=a-password-with-more-than-32-characters-§
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start
INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 v=1
