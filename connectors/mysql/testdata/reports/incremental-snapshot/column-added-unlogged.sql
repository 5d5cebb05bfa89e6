-- A column was added without the log before the signal.
-- Manual: sql_log_bin

-- @config signal.data.collection=shop.signals
-- @config snapshot.mode=no_data
-- @config incremental.snapshot.chunk.size=2
CREATE TABLE signals (id VARCHAR(64) PRIMARY KEY, type VARCHAR(32) NOT NULL, data VARCHAR(2048));
CREATE TABLE t (id INT PRIMARY KEY, v INT);
INSERT INTO t VALUES (1, 1);
-- @start

SET sql_log_bin = 0;
ALTER TABLE t ADD w INT DEFAULT 5;
SET sql_log_bin = 1;
INSERT INTO signals VALUES ('s1', 'execute-snapshot', '{"data-collections": ["shop.t"]}');
-- @expect r t id=1 v=1 w=5
