-- The log and a snapshot must agree on YEAR(2).
-- Manual: YEAR(2)

-- @only mariadb
CREATE TABLE t (id INT PRIMARY KEY, y YEAR(2));
-- @start

INSERT INTO t VALUES (1, 1999), (2, 2000), (3, 2069), (4, 1950);
-- @expect anything
