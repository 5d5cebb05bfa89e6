-- A transaction manager commits for a session that has gone, in a later file of the log. The id has all three parts
-- and binary bytes.
-- Derived from: https://github.com/zendesk/maxwell/pull/1358

CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

XA START X'00ff27',X'2c',7;
INSERT INTO t VALUES (1, 1);
XA END X'00ff27',X'2c',7;
XA PREPARE X'00ff27',X'2c',7;
-- @disconnect
FLUSH BINARY LOGS;
INSERT INTO t VALUES (2, 2);
-- @expect c t id=2 v=2

XA COMMIT X'00ff27',X'2c',7;
-- @expect c t id=1 v=1
-- @replay
