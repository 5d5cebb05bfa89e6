-- A batch job has locked the table of an incremental snapshot. Changes of other tables keep flowing.
-- Derived from: https://github.com/Altinity/clickhouse-sink-connector/issues/654

-- @config signal.data.collection=shop.signals
-- @config snapshot.mode=no_data
CREATE TABLE signals (id VARCHAR(64) PRIMARY KEY, type VARCHAR(32) NOT NULL, data VARCHAR(2048));
CREATE TABLE t (id INT PRIMARY KEY, v INT);
CREATE TABLE e (id INT PRIMARY KEY);
-- @start
-- @session batch
LOCK TABLES e WRITE;
-- @session main
INSERT INTO signals VALUES ('s', 'execute-snapshot', '{"data-collections": ["shop.e"]}');
DO SLEEP(1);
INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 v=1
-- @session batch
UNLOCK TABLES;
