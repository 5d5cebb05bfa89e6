-- A table has no primary key, but the configuration gives it one.
-- Report: https://github.com/debezium/debezium/pull/2883

-- @config signal.data.collection=shop.signals
-- @config snapshot.mode=no_data
-- @config incremental.snapshot.chunk.size=2
CREATE TABLE signals (id VARCHAR(64) PRIMARY KEY, type VARCHAR(32) NOT NULL, data VARCHAR(2048));
-- @config message.key.columns=shop.t:id
CREATE TABLE t (id INT, v INT);
INSERT INTO t VALUES (1, 1), (2, 2), (3, 3);
-- @start

INSERT INTO signals VALUES ('s1', 'execute-snapshot', '{"data-collections": ["shop.t"]}');
-- @expect r t id=1 v=1
-- @expect r t id=2 v=2
-- @expect r t id=3 v=3
