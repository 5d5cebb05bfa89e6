-- A part of a period is deleted under a key WITHOUT OVERLAPS.
-- Manual: application-time periods

-- @only mariadb
-- @start
CREATE TABLE t (id INT, s DATE, e DATE, PERIOD FOR p (s, e), PRIMARY KEY (id, p WITHOUT OVERLAPS));
INSERT INTO t VALUES (1, '2020-01-01', '2024-01-01');
DELETE FROM t FOR PORTION OF p FROM '2021-01-01' TO '2022-01-01';
-- @expect anything
