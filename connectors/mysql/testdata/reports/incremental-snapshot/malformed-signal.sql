-- A signal is malformed. Later signals must still work.
-- Report: https://github.com/debezium/debezium/pull/7413

-- @config signal.data.collection=shop.signals
-- @config snapshot.mode=no_data
-- @config incremental.snapshot.chunk.size=2
CREATE TABLE signals (id VARCHAR(64) PRIMARY KEY, type VARCHAR(32) NOT NULL, data VARCHAR(2048));
CREATE TABLE t (id INT PRIMARY KEY, v INT);
INSERT INTO t VALUES (1, 1);
-- @start

INSERT INTO signals VALUES ('a', 'execute-snapshot', '{"data-'), ('b', 'execute-snapshot', NULL);
INSERT INTO signals VALUES ('s1', 'execute-snapshot', '{"data-collections": ["shop.t"]}');
-- @expect r t id=1 v=1
