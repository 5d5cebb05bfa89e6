-- DDL has a prefix that sets variables, and MariaDB's own words around the table's name.
-- Manual: MariaDB, SET STATEMENT and WAIT

-- @only mariadb
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

SET STATEMENT max_statement_time = 60, lock_wait_timeout = 5 FOR ALTER ONLINE TABLE IF EXISTS t WAIT 5 ADD w INT;
INSERT INTO t VALUES (1, 2, 3);
-- @expect c t id=1 v=2 w=3
