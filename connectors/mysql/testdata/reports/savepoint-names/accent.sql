-- These savepoint names are equal for MariaDB 10.11, and different for 11.8. The replica must equal a snapshot on both.
-- Derived from: https://github.com/zendesk/maxwell/pull/45

-- @only mariadb
CREATE TABLE t (id INT PRIMARY KEY, v INT);
CREATE TABLE m (id INT PRIMARY KEY) ENGINE=MyISAM;
-- @config table.include.list=shop.t
-- @start
BEGIN;
INSERT INTO t VALUES (1, 1);
SAVEPOINT `é`;
INSERT INTO t VALUES (2, 2);
SAVEPOINT `e`;
INSERT INTO t VALUES (3, 3);
INSERT INTO m VALUES (1);
ROLLBACK TO `é`;
COMMIT;
-- @expect anything
