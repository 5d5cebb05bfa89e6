-- MariaDB's JSON is text, and gets converted.
-- Manual: CONVERT TO

-- @only mariadb
CREATE TABLE t (id INT PRIMARY KEY, j JSON);
-- @start

ALTER TABLE t CONVERT TO CHARSET latin1, ADD k JSON;
INSERT INTO t VALUES (1, '"é"', '"é"');
-- @expect anything
