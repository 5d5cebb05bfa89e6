-- A signal's condition contains OR, which must not undo the bounds of a chunk.
-- Manual: Debezium, additional-conditions

-- @no-replica only some rows are read
-- @config signal.data.collection=shop.signals
-- @config snapshot.mode=no_data
-- @config incremental.snapshot.chunk.size=2
CREATE TABLE signals (id VARCHAR(64) PRIMARY KEY, type VARCHAR(32) NOT NULL, data VARCHAR(2048));
CREATE TABLE t (id INT PRIMARY KEY, v INT);
INSERT INTO t VALUES (1, 1), (2, 2), (3, 3), (4, 4), (5, 5);
-- @start

INSERT INTO signals VALUES ('s1', 'execute-snapshot',
  '{"data-collections": ["shop.t"], "additional-conditions": [{"data-collection": "shop.t", "filter": "v = 1 OR v > 2"}]}');
-- @expect r t id=1 v=1
-- @expect r t id=3 v=3
-- @expect r t id=4 v=4
-- @expect r t id=5 v=5
