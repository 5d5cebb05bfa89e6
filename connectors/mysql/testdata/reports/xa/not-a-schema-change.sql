-- XA statements are query events, like DDL. They are no schema changes.
-- Report: https://github.com/debezium/debezium/pull/154

-- @config include.schema.changes=true
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start
-- @expect anything

XA START 'a';
INSERT INTO t VALUES (1, 1);
XA END 'a';
XA PREPARE 'a';
XA COMMIT 'a';
-- @expect c t id=1 v=1
