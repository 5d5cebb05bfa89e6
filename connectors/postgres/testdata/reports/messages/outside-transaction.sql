-- A message outside of a transaction has no commit, no time and no transaction id.
-- Report: https://github.com/debezium/debezium/pull/2936

CREATE TABLE t (id int PRIMARY KEY);
-- @start
BEGIN;
INSERT INTO t VALUES (1);
SELECT pg_logical_emit_message(true, 'app', 'undone');
SELECT pg_logical_emit_message(false, 'app', 'at once');
ROLLBACK;
INSERT INTO t VALUES (2);
-- @expect m app at once
-- @expect c t id=2
-- @replay
