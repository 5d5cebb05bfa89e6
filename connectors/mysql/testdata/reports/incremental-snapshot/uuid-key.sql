-- MariaDB orders UUIDs in its own way.
-- Manual: UUID

-- @only mariadb
-- @config signal.data.collection=shop.signals
-- @config snapshot.mode=no_data
-- @config incremental.snapshot.chunk.size=2
CREATE TABLE signals (id VARCHAR(64) PRIMARY KEY, type VARCHAR(32) NOT NULL, data VARCHAR(2048));
CREATE TABLE t (id INT, k UUID PRIMARY KEY);
-- @repeat 7 INSERT INTO t VALUES ($i, CONCAT(LEFT(MD5($i), 8), '-0000-$i000-8000-', RIGHT(MD5($i), 12)))
-- @start

INSERT INTO signals VALUES ('s1', 'execute-snapshot', '{"data-collections": ["shop.t"]}');
-- @expect 7 times r t id=$i ...
