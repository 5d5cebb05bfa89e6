-- An excluded column stays out of an incremental snapshot too.
-- Report: https://github.com/debezium/debezium/pull/3960

-- @config signal.data.collection=shop.signals
-- @config snapshot.mode=no_data
-- @config incremental.snapshot.chunk.size=2
CREATE TABLE signals (id VARCHAR(64) PRIMARY KEY, type VARCHAR(32) NOT NULL, data VARCHAR(2048));
-- @config column.exclude.list=shop.t.x
CREATE TABLE t (id INT PRIMARY KEY, x INT, v INT);
INSERT INTO t VALUES (1, 9, 1);
-- @start

INSERT INTO signals VALUES ('s1', 'execute-snapshot', '{"data-collections": ["shop.t"]}');
-- @expect r t id=1 v=1
