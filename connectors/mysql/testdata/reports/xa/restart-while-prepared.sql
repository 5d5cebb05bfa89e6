-- The connector restarts between prepare and commit, after it has sent a later transaction.
-- Derived from: https://github.com/zendesk/maxwell/pull/1358

CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

XA START 'a';
INSERT INTO t VALUES (1, 1);
XA END 'a';
XA PREPARE 'a';
-- @session other
INSERT INTO t VALUES (2, 2);
-- @expect c t id=2 v=2

-- @restart
-- @session main
XA COMMIT 'a';
-- @expect c t id=1 v=1
-- @replay
