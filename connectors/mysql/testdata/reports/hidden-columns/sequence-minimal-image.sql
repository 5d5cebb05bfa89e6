-- A session with minimal images advances a sequence in a captured database.
-- Derived from: https://github.com/MariaDB/server/pull/4228

-- @only mariadb
CREATE SEQUENCE s NOCACHE;
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

SET binlog_row_image = MINIMAL;
DO NEXTVAL(s);
DROP SEQUENCE s;
SET binlog_row_image = FULL;
INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 v=1
