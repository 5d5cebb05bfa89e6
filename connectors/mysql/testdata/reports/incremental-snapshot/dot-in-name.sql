-- A signal names a table with a dot, in double quotes.
-- Report: https://github.com/debezium/debezium/pull/3680

-- @config signal.data.collection=shop.signals
-- @config snapshot.mode=no_data
-- @config incremental.snapshot.chunk.size=2
CREATE TABLE signals (id VARCHAR(64) PRIMARY KEY, type VARCHAR(32) NOT NULL, data VARCHAR(2048));
CREATE TABLE `a.b` (id INT PRIMARY KEY);
INSERT INTO `a.b` VALUES (1);
-- @start

INSERT INTO signals VALUES ('s1', 'execute-snapshot', '{"data-collections": ["\\"shop\\".\\"a.b\\""]}');
-- @expect r a.b id=1
