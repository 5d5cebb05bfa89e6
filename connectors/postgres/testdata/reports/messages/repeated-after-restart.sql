-- A message within a transaction came again after a restart, because its LSN is that of the next change.
-- Report: https://github.com/debezium/debezium/pull/7653

CREATE TABLE t (id int PRIMARY KEY);
-- @start
BEGIN;
SELECT pg_logical_emit_message(true, 'app', 'first');
INSERT INTO t VALUES (1);
SELECT pg_logical_emit_message(true, 'app', 'last');
COMMIT;
-- @expect m app first
-- @expect c t id=1
-- @expect m app last
-- @replay
