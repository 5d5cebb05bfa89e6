-- The promoted replica takes over the server_id. It has the same GTIDs, but other files.
-- Derived from: https://github.com/rusuly/MySqlCdc/issues/3

-- @only mariadb
-- @own-server
-- @replica
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @repeat 3 FLUSH BINARY LOGS
-- @start
INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 v=1
-- @detach-replica
-- @on-replica SET GLOBAL server_id = 1
-- @failover
INSERT INTO t VALUES (2, 2);
-- @expect c t id=2 v=2
-- @restart
INSERT INTO t VALUES (3, 3);
-- @expect c t id=3 v=3
