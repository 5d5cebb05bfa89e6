-- The server shows versioned tables as of an earlier time by default.
-- Manual: system_versioning_asof

-- @only mariadb
-- @own-server
CREATE TABLE t (id INT PRIMARY KEY, v INT) WITH SYSTEM VERSIONING;
SET timestamp = 1000000000;
INSERT INTO t VALUES (1, 1);
SET timestamp = DEFAULT;
UPDATE t SET v = 2;
SET GLOBAL system_versioning_asof = '2010-01-01 00:00:00';
-- @start

-- @expect r t id=1 v=2
