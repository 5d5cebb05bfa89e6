-- The signal table holds a signal from before the first start. It must not be run.
-- Derived from: https://github.com/debezium/debezium/pull/5613

-- @config signal.data.collection=shop.signals
CREATE TABLE signals (id VARCHAR(64) PRIMARY KEY, type VARCHAR(32) NOT NULL, data VARCHAR(2048));
INSERT INTO signals VALUES ('s1', 'execute-snapshot', '{"data-collections": ["shop.t"]}');
CREATE TABLE t (id INT PRIMARY KEY, v INT);
INSERT INTO t VALUES (1, 1);
-- @start
-- @expect r t id=1 v=1

INSERT INTO t VALUES (2, 2);
-- @expect c t id=2 v=2
