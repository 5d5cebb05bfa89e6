-- A user that only streams may not lock. A signal for a blocking snapshot must not end the stream.
-- Derived from: https://github.com/debezium/debezium/pull/6433

-- @no-replica the user cannot take a snapshot
-- @config signal.data.collection=shop.signals
-- @config snapshot.mode=no_data
CREATE TABLE signals (id VARCHAR(64) PRIMARY KEY, type VARCHAR(32) NOT NULL, data VARCHAR(2048));
-- @config database.user=cdc
CREATE USER cdc;
GRANT SELECT, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO cdc;
CREATE TABLE t (id INT PRIMARY KEY, v INT);
CREATE TABLE e (id INT PRIMARY KEY);
-- @start
INSERT INTO signals VALUES ('e', 'execute-snapshot', '{"type": "blocking", "data-collections": ["shop.e"]}');
DO SLEEP(1);
INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 v=1
