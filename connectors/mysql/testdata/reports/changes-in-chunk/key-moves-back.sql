-- While an incremental snapshot runs, rows move from the part that it has not read into the part that it has.
-- Report: https://github.com/github/gh-ost/issues/519

-- @slow a writer runs beside the snapshot
-- @allow-repeats changes come before the rows are read
-- @config signal.data.collection=shop.signals
-- @config snapshot.mode=no_data
-- @config incremental.snapshot.chunk.size=3
CREATE TABLE signals (id VARCHAR(64) PRIMARY KEY, type VARCHAR(32), data TEXT);
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @repeat 100 INSERT INTO t VALUES ($i, $i)
-- @start

-- @meanwhile UPDATE t SET id = -id WHERE id = 101 - 2 * $i AND id > 0
INSERT INTO signals VALUES ('s', 'execute-snapshot', '{"data-collections": ["shop.t"]}');
DO SLEEP(1);
-- @await-log incremental snapshot of a table is done
-- @expect anything
