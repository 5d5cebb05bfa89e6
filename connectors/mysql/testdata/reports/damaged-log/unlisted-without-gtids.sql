-- An unread file is gone from the middle of the log, and the server goes on with the next one. There are no GTIDs.
-- Derived from: https://github.com/github/gh-ost/issues/629

-- @only mysql
-- @own-server --gtid-mode=OFF
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start
INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 v=1
-- @stop
FLUSH BINARY LOGS;
INSERT INTO t VALUES (2, 2);
-- @damage-log unlisted
INSERT INTO t VALUES (3, 3);
-- @start
-- @refused missing .000003 snapshot
