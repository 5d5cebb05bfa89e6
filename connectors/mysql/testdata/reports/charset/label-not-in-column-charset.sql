-- The column's character set lacks a letter of a label.
-- Derived from: https://github.com/osheroff/mysql-binlog-connector-java/issues/134

-- @only mariadb
-- @start

CREATE TABLE t (id INT PRIMARY KEY, e ENUM('ła', 'b') CHARSET latin1);
INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 e='?a'
