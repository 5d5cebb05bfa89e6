-- An incremental snapshot could not go on after a restart, because the schemas were not yet known.
-- Report: https://github.com/debezium/debezium/pull/2739

-- @config snapshot.mode=no_data
-- @config incremental.snapshot.chunk.size=2
CREATE TABLE t (id int PRIMARY KEY);
INSERT INTO t SELECT generate_series(1, 9);
-- @start

SELECT pg_advisory_lock(7);
-- @signal execute-snapshot {"data-collections": ["public.t"], "additional-condition": "pg_advisory_xact_lock_shared(id) IS NOT NULL"}
-- @await SELECT count(*) > 0 FROM pg_locks WHERE locktype = 'advisory' AND NOT granted
-- @kill
SELECT pg_advisory_unlock(7);
-- @start
-- @expect 9 times r t id=$i
