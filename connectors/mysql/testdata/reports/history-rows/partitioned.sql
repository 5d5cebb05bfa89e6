-- History goes to partitions that the server adds.
-- Derived from: https://github.com/MariaDB/server/pull/932

-- @only mariadb
CREATE TABLE t (id INT PRIMARY KEY, v INT) WITH SYSTEM VERSIONING PARTITION BY SYSTEM_TIME LIMIT 1 AUTO;
-- @start
INSERT INTO t VALUES (1, 0);
-- @repeat 3 UPDATE t SET v = $i
DELETE FROM t;
-- @expect c t id=1 v=0...
-- @expect 3 times u t id=1 v=$i...
-- @expect d t id=1 v=3...
