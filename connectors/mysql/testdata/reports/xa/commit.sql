-- Rows are logged at XA PREPARE. They must not be sent before the outcome is known.
-- Report: https://github.com/block/spirit/pull/1079

CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

XA START 'a';
INSERT INTO t VALUES (1, 1);
XA END 'a';
XA PREPARE 'a';
-- @expect nothing

XA COMMIT 'a';
-- @expect c t id=1 v=1
