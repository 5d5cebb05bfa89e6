-- Rows are appended all the time. The incremental snapshot must end; a failing job after it shows that.
-- Report: https://github.com/estuary/connectors/pull/1565

-- @config signal.data.collection=shop.signals
-- @config snapshot.mode=no_data
-- @config incremental.snapshot.chunk.size=1024
CREATE TABLE signals (id VARCHAR(64) PRIMARY KEY, type VARCHAR(32) NOT NULL, data VARCHAR(2048));
-- @no-replica only the end of the snapshot matters
CREATE TABLE t (id VARCHAR(20) PRIMARY KEY);
CREATE TABLE z (id INT PRIMARY KEY);
-- @start
-- @meanwhile INSERT INTO t VALUES (LPAD($i, 9, '0'))
DO SLEEP(0.02);
INSERT INTO signals VALUES ('s1', 'execute-snapshot', '{"data-collections": ["shop.t"]}');
INSERT INTO signals VALUES ('s2', 'execute-snapshot', '{"data-collections": ["shop.z"], "surrogate-key": "no_such_column"}');
DO SLEEP(8);
-- @warning no_such_column
-- @expect anything
