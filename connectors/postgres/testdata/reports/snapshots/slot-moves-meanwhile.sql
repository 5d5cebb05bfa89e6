-- During a snapshot of 30 hours the log was not read, and filled the server's disk.
-- Report: https://github.com/airbytehq/airbyte/issues/18573

-- @config snapshot.concurrent=true
-- @config incremental.snapshot.chunk.size=10
-- @config signal.data.collection=public.signals
-- @allow-repeats changes come before the rows of the snapshot
-- @slow the snapshot has many chunks
CREATE TABLE signals (id text PRIMARY KEY, type text NOT NULL, data text);
CREATE TABLE t (id int PRIMARY KEY, v int);
INSERT INTO t SELECT generate_series(1, 5000), 0;
-- @launch
-- @received 1
INSERT INTO signals VALUES ('p', 'pause-snapshot', '{}');
UPDATE t SET v = 1 WHERE id IN (1, 5000);
CREATE TEMP TABLE mark AS SELECT pg_current_wal_lsn() AS lsn;
-- @await SELECT confirmed_flush_lsn >= lsn FROM pg_replication_slots, mark WHERE slot_name = '$slot'
INSERT INTO signals VALUES ('r', 'resume-snapshot', '{}');
-- @equals t
