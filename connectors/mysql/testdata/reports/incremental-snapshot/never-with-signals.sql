-- There is a signal table with snapshot.mode=never.
-- Report: https://github.com/debezium/debezium/pull/4872

-- @config signal.data.collection=shop.signals
-- @config snapshot.mode=never
-- @config incremental.snapshot.chunk.size=2
CREATE TABLE signals (id VARCHAR(64) PRIMARY KEY, type VARCHAR(32) NOT NULL, data VARCHAR(2048));
-- @allow-repeats the row is loaded again
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start
INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 v=1
INSERT INTO signals VALUES ('s1', 'execute-snapshot', '{"data-collections": ["shop.t"]}');
-- @expect r t id=1 v=1
