-- Rows move between the chunks of a surrogate key during an incremental snapshot.
-- Derived from: https://github.com/apache/flink-cdc/pull/3928

-- @allow-repeats rows change before they are read
-- @config signal.data.collection=shop.signals
-- @config snapshot.mode=no_data
CREATE TABLE signals (id VARCHAR(64) PRIMARY KEY, type VARCHAR(32) NOT NULL, data VARCHAR(2048));
-- @config incremental.snapshot.chunk.size=2
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @repeat 30 INSERT INTO t VALUES ($i, $i)
-- @start
-- @meanwhile UPDATE t SET v = -v + SLEEP(0.005) WHERE id = 30 - $i % 15
INSERT INTO signals VALUES ('s', 'execute-snapshot', '{"data-collections": ["shop.t"], "surrogate-key": "v"}');
DO SLEEP(2);
-- @await-log incremental snapshot of a table is done
-- @expect anything
