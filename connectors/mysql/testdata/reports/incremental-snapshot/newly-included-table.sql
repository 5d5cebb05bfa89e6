-- A table that the history does not know is added to the include list and read by a signal.
-- Report: https://github.com/debezium/debezium/pull/7928

-- @config signal.data.collection=shop.signals
-- @config snapshot.mode=no_data
-- @config incremental.snapshot.chunk.size=2
CREATE TABLE signals (id VARCHAR(64) PRIMARY KEY, type VARCHAR(32) NOT NULL, data VARCHAR(2048));
-- @config schema.history.internal.store.only.captured.tables.ddl=true
-- @config table.include.list=shop.signals
CREATE TABLE t (id INT PRIMARY KEY, ts TIMESTAMP NULL);
INSERT INTO t VALUES (1, '2020-01-02 03:04:05');
-- @start

-- @config table.include.list=shop.signals,shop.t
-- @restart
INSERT INTO signals VALUES ('s1', 'execute-snapshot', '{"data-collections": ["shop.t"]}');
-- @expect r t id=1 ts='2020-01-02T03:04:05Z'
