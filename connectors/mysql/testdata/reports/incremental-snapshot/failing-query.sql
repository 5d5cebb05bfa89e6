-- The query for one table fails. The next table must still be read.
-- Report: https://github.com/debezium/debezium/pull/5586

-- @config signal.data.collection=shop.signals
-- @config snapshot.mode=no_data
-- @config incremental.snapshot.chunk.size=2
CREATE TABLE signals (id VARCHAR(64) PRIMARY KEY, type VARCHAR(32) NOT NULL, data VARCHAR(2048));
CREATE TABLE a (id INT PRIMARY KEY);
CREATE TABLE t (id INT PRIMARY KEY, v INT);
INSERT INTO t VALUES (1, 1);
-- @start

INSERT INTO signals VALUES ('s1', 'execute-snapshot',
  '{"data-collections": ["shop.a", "shop.t"], "additional-conditions": [{"data-collection": "shop.a", "filter": "x = 1"}]}');
-- @expect r t id=1 v=1
