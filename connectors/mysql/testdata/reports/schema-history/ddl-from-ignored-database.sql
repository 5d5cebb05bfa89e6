-- A session in an ignored database alters a captured table.
-- Manual: binlog-ignore-db

-- @only mariadb
-- @own-server --binlog-ignore-db=mysql
CREATE TABLE t (id INT PRIMARY KEY, a INT, b INT);
-- @start

USE mysql;
ALTER TABLE shop.t MODIFY b INT AFTER id;
INSERT INTO shop.t (id, a, b) VALUES (1, 10, 20);
-- @expect c t id=1 b=20 a=10
