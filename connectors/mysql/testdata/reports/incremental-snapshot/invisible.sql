-- An incremental snapshot reads an invisible column.
-- Report: https://github.com/debezium/debezium/pull/6000

-- @config signal.data.collection=shop.signals
-- @config snapshot.mode=no_data
-- @config incremental.snapshot.chunk.size=2
CREATE TABLE signals (id VARCHAR(64) PRIMARY KEY, type VARCHAR(32) NOT NULL, data VARCHAR(2048));
CREATE TABLE t (id INT PRIMARY KEY, v INT INVISIBLE);
-- @repeat 5 INSERT INTO t (id, v) VALUES ($i, $i)
-- @start
INSERT INTO signals VALUES ('s1', 'execute-snapshot', '{"data-collections": ["shop.t"]}');
-- @expect 5 times r t id=$i v=$i
