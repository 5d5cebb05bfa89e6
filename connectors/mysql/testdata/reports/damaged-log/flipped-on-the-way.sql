-- An event is damaged on its way, but is whole in the file.
-- Derived from: https://github.com/shyiko/mysql-binlog-connector-java/issues/63

-- @config database.ssl.mode=disabled
CREATE TABLE t (id INT PRIMARY KEY, v MEDIUMTEXT);
-- @start
-- @flip-after 100000
INSERT INTO t VALUES (1, REPEAT('a', 200000));
-- @expect c t id=1 v='aaa...
