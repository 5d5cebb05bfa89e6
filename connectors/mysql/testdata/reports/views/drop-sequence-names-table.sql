-- DROP SEQUENCE IF EXISTS names a table, which stays.
-- Derived from: https://github.com/zendesk/maxwell/issues/2100

-- @only mariadb
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start
-- @stop
DROP SEQUENCE IF EXISTS t;
INSERT INTO t VALUES (1, 1);
ALTER TABLE t ADD w INT;
-- @start
-- @expect c t id=1 v=1
