-- For the server, these savepoint names are different.
-- Derived from: https://github.com/zendesk/maxwell/pull/45

-- @only mariadb
CREATE TABLE t (id INT PRIMARY KEY, v INT);
CREATE TABLE m (id INT PRIMARY KEY) ENGINE=MyISAM;
-- @config table.include.list=shop.t
-- @start
BEGIN;
INSERT INTO t VALUES (1, 1);
SAVEPOINT `が`;
INSERT INTO t VALUES (2, 2);
SAVEPOINT `か`;
INSERT INTO t VALUES (3, 3);
INSERT INTO m VALUES (1);
ROLLBACK TO `が`;
COMMIT;
-- @expect 1 times c t id=$i v=$i
