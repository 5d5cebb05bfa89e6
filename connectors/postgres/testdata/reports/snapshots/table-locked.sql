-- A snapshot waited without end, and without a word, for the lock on a table.
-- Report: https://github.com/supabase/etl/pull/1048

-- @slow the lock times out
-- @config snapshot.lock.timeout.ms=200
CREATE TABLE t (id int PRIMARY KEY);
INSERT INTO t VALUES (1);
-- @hold-snapshot gate
BEGIN;
LOCK TABLE t;
-- @release-snapshot
-- @warning public.t lock
COMMIT;
-- @expect r t id=1
