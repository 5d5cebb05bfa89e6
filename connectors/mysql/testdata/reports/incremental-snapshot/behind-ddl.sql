-- A column is dropped after the signal, before the connector reads either.
-- Report: https://github.com/debezium/debezium/pull/2853

-- @config signal.data.collection=shop.signals
-- @config snapshot.mode=no_data
-- @config incremental.snapshot.chunk.size=2
CREATE TABLE signals (id VARCHAR(64) PRIMARY KEY, type VARCHAR(32) NOT NULL, data VARCHAR(2048));
CREATE TABLE t (id INT PRIMARY KEY, x INT, v INT);
-- @repeat 5 INSERT INTO t VALUES ($i, 9, $i)
-- @start
-- @stop
INSERT INTO signals VALUES ('s1', 'execute-snapshot', '{"data-collections": ["shop.t"]}');
ALTER TABLE t DROP x;
-- @start
-- @expect 5 times r t id=$i v=$i
