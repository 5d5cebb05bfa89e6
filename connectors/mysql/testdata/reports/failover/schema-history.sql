-- Tables change on both sides of a failover. The new server's file numbers are lower, so they can't order the
-- history.
-- Derived from: https://github.com/datazip-inc/olake/issues/1235

-- @own-server
-- @replica
-- @repeat 5 FLUSH BINARY LOGS
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

ALTER TABLE t ADD w INT;
-- @stop
INSERT INTO t VALUES (1, 2, 3);
-- @detach-replica
-- @failover
ALTER TABLE t DROP v;
-- @start
-- @expect c t id=1 v=2 w=3

-- @restart
INSERT INTO t VALUES (2, 4);
-- @expect c t id=2 w=4
