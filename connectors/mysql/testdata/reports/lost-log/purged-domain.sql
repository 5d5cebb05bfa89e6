-- MariaDB has no list of purged GTIDs. The only unread transaction, in a new domain, is purged.
-- Report: https://github.com/dbtrail/dbtrail/pull/518

-- @only mariadb
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

-- @stop
SET gtid_domain_id = 5;
INSERT INTO t VALUES (1, 1);
-- @purge-log
-- @start
-- @refused snapshot.mode
