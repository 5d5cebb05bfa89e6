-- Two blocking snapshots are asked for in one transaction.
-- Derived from: https://github.com/Popsink/debezium-connector-ibmi/issues/27

-- @config signal.data.collection=shop.signals
-- @config snapshot.mode=no_data
CREATE TABLE signals (id VARCHAR(64) PRIMARY KEY, type VARCHAR(32) NOT NULL, data VARCHAR(2048));
CREATE TABLE t (id INT PRIMARY KEY, v INT);
CREATE TABLE e (id INT PRIMARY KEY);
INSERT INTO t VALUES (1, 1);
INSERT INTO e VALUES (1);
-- @start
BEGIN;
INSERT INTO signals VALUES ('e', 'execute-snapshot', '{"type": "blocking", "data-collections": ["shop.e"]}');
INSERT INTO signals VALUES ('t', 'execute-snapshot', '{"type": "blocking", "data-collections": ["shop.t"]}');
COMMIT;
-- @expect r e id=1
-- @expect r t id=1 v=1
