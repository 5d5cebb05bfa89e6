-- MariaDB stores JSON as typed, in utf8mb4, whatever the table's character set is.
-- Manual: MariaDB, the JSON data type

-- @only mariadb
-- @start

CREATE TABLE t (id INT PRIMARY KEY, j JSON) CHARSET latin1;
INSERT INTO t VALUES (1, '{"b":1,  "a":"ж"}');
-- @expect c t id=1 j='{"b":1,  "a":"ж"}'
