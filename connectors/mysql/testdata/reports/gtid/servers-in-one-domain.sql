-- Two servers have written in one domain. A position must name only the last of them.
-- Derived from: https://github.com/zendesk/maxwell/issues/2150

-- @only mariadb
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

SET gtid_domain_id = 1, server_id = 321;
INSERT INTO t VALUES (1, 1);
SET server_id = 23;
INSERT INTO t VALUES (2, 2);
-- @expect c t id=1 v=1
-- @expect c t id=2 v=2

-- @restart
INSERT INTO t VALUES (3, 3);
-- @expect c t id=3 v=3
