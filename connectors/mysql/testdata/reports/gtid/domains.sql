-- Sessions write in several domains, of which one begins while the connector is stopped.
-- Report: https://github.com/dbtrail/dbtrail/issues/621

-- @only mariadb
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

SET gtid_domain_id = 1;
INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 v=1

-- @stop
SET gtid_domain_id = 2;
INSERT INTO t VALUES (2, 2);
SET gtid_domain_id = 1;
INSERT INTO t VALUES (3, 3);
-- @start
-- @expect c t id=2 v=2
-- @expect c t id=3 v=3
-- @replay
