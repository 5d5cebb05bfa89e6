-- DDL of an excluded source still changes the table.
-- Manual: gtid.source.excludes

-- @only mariadb
-- @config gtid.source.excludes=7-1
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

SET gtid_domain_id = 7;
ALTER TABLE t CHANGE v w INT;
SET gtid_domain_id = 0;
INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 w=1
