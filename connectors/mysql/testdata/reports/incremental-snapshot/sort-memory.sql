-- Rows with large JSON are read in the order of a column without an index.
-- Derived from: https://github.com/PostHog/posthog/pull/63737

-- @slow the rows are large
-- @config signal.data.collection=shop.signals
-- @config snapshot.mode=no_data
-- @config incremental.snapshot.chunk.size=2
CREATE TABLE signals (id VARCHAR(64) PRIMARY KEY, type VARCHAR(32) NOT NULL, data VARCHAR(2048));
CREATE TABLE t (id INT PRIMARY KEY, k INT, j JSON);
-- @repeat 5 INSERT INTO t VALUES ($i, 9 - $i, JSON_ARRAY(REPEAT('x', 800000)))
-- @start
INSERT INTO signals VALUES ('s1', 'execute-snapshot', '{"data-collections": ["shop.t"], "surrogate-key": "k"}');
-- @expect 5 times r t id=$i ...
