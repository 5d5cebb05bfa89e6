-- One id is used for three transactions, of which the second is rolled back.
-- Derived from: https://github.com/zendesk/maxwell/pull/1358

CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

XA START 'a';
INSERT INTO t VALUES (1, 1);
XA END 'a';
XA PREPARE 'a';
XA COMMIT 'a';
XA START 'a';
INSERT INTO t VALUES (2, 2);
XA END 'a';
XA PREPARE 'a';
XA ROLLBACK 'a';
XA START 'a';
INSERT INTO t VALUES (3, 3);
XA END 'a';
XA PREPARE 'a';
XA COMMIT 'a';
-- @expect c t id=1 v=1
-- @expect c t id=3 v=3
-- @replay
