-- An update with a placeholder made the connector drop the row of a chunk, which had the only copy of the large value.
-- Report: https://github.com/redpanda-data/connect/pull/4811

-- @allow-repeats the update comes before the row
-- @config snapshot.mode=no_data
CREATE TABLE t (id int PRIMARY KEY, v int, big text);
ALTER TABLE t ALTER big SET STORAGE EXTERNAL;
INSERT INTO t VALUES (1, 1, repeat('x', 9000));
-- @start

SELECT pg_advisory_lock(1);
-- @signal execute-snapshot {"data-collections": ["public.t"], "additional-condition": "pg_advisory_xact_lock_shared(id) IS NOT NULL"}
-- @await SELECT count(*) > 0 FROM pg_locks WHERE locktype = 'advisory' AND NOT granted
UPDATE t SET v = 2;
SELECT pg_advisory_unlock(1);
-- @equals t
