-- The data directory is the root of a file system, so the server lists lost+found as a database.
-- Derived from: https://github.com/adfinis/openshift-mariadb-galera/issues/10

-- @only mariadb
-- @own-server
-- @make-directory lost+found
-- @config database.include.list=shop,.*lost.*
-- The subquery has a second row, and so fails, only if the server lists that database.
-- @fails 1242 SET @x = (SELECT 1 UNION ALL SELECT 2 FROM information_schema.schemata WHERE schema_name LIKE '%lost%')
CREATE TABLE t (id INT PRIMARY KEY);
INSERT INTO t VALUES (1);
-- @start
-- @expect r t id=1

-- @restart
INSERT INTO t VALUES (2);
-- @expect c t id=2
