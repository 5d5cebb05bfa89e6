-- Another table is altered while a transaction is prepared. Reading the log again from the prepare must not apply the
-- DDL twice.
-- Derived from: https://github.com/zendesk/maxwell/pull/1358

CREATE TABLE u (id INT PRIMARY KEY);
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

XA START 'a';
INSERT INTO t VALUES (1, 1);
XA END 'a';
XA PREPARE 'a';
-- @session other
INSERT INTO u VALUES (1);
ALTER TABLE u ADD w INT FIRST;
-- @restart
INSERT INTO u VALUES (5, 2);
-- @session main
XA COMMIT 'a';
-- @expect c u id=1
-- @expect c u w=5 id=2
-- @expect c t id=1 v=1
-- @replay
