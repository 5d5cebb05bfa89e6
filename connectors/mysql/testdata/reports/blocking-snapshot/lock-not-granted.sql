-- A blocking snapshot of an empty table does not get its lock in time. Changes must go on.
-- Derived from: https://github.com/debezium/debezium/pull/6759

-- @config signal.data.collection=shop.signals
-- @config snapshot.mode=no_data
CREATE TABLE signals (id VARCHAR(64) PRIMARY KEY, type VARCHAR(32) NOT NULL, data VARCHAR(2048));
-- @config snapshot.lock.timeout.ms=1000
CREATE TABLE t (id INT PRIMARY KEY, v INT);
CREATE TABLE e (id INT PRIMARY KEY);
CREATE DATABASE other;
CREATE TABLE other.x (id INT);
-- @start
-- @session batch
LOCK TABLES other.x WRITE;
-- @session main
INSERT INTO signals VALUES ('e', 'execute-snapshot', '{"type": "blocking", "data-collections": ["shop.e"]}');
DO SLEEP(2.5);
-- @session batch
UNLOCK TABLES;
INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 v=1
