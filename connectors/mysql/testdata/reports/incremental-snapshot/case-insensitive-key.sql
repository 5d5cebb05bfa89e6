-- Chunks must follow the collation of the key, and not the order of its bytes.
-- Report: https://github.com/apache/flink-cdc/issues/2676

-- @config signal.data.collection=shop.signals
-- @config snapshot.mode=no_data
-- @config incremental.snapshot.chunk.size=2
CREATE TABLE signals (id VARCHAR(64) PRIMARY KEY, type VARCHAR(32) NOT NULL, data VARCHAR(2048));
CREATE TABLE t (id VARCHAR(9) PRIMARY KEY);
INSERT INTO t VALUES ('0'), ('a'), ('B'), ('c'), ('Z');
-- @start

INSERT INTO signals VALUES ('s1', 'execute-snapshot', '{"data-collections": ["shop.t"]}');
-- @expect r t id='0'
-- @expect r t id='a'
-- @expect r t id='B'
-- @expect r t id='c'
-- @expect r t id='Z'
