-- A period is declared like a column, but is none. Deleting a portion of it splits the row. The key contains the
-- period as end and start.
-- Manual: MariaDB, application-time periods

-- @only mariadb
-- @start

CREATE TABLE t (id INT, s DATE, e DATE, PERIOD FOR p (s, e), PRIMARY KEY (id, p WITHOUT OVERLAPS));
INSERT INTO t VALUES (1, '2020-01-01', '2020-12-31');
-- @expect c t id=1 s=2020-01-01 e=2020-12-31

DELETE FROM t FOR PORTION OF p FROM '2020-03-01' TO '2020-04-01';
-- @expect anything
