-- A row of a chunk that is older than a streamed change must not overwrite it.
-- Report: https://github.com/risingwavelabs/risingwave/issues/26860

-- @allow-repeats changes come before the rows
-- @config snapshot.mode=no_data
CREATE TABLE t (id int PRIMARY KEY, v int);
INSERT INTO t SELECT generate_series(1, 4), 0;
-- @start

SELECT pg_advisory_lock(1);
-- @signal execute-snapshot {"data-collections": ["public.t"], "additional-condition": "pg_advisory_xact_lock_shared(id) IS NOT NULL"}
-- @await SELECT count(*) > 0 FROM pg_locks WHERE locktype = 'advisory' AND NOT granted
UPDATE t SET v = 1 WHERE id = 1;
DELETE FROM t WHERE id = 2;
UPDATE t SET id = 30 WHERE id = 3;
SELECT pg_advisory_unlock(1);
-- @equals t
