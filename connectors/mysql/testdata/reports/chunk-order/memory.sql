-- Each row ends a chunk, and the key (memory) may sort otherwise than it compares.
-- Derived from: https://github.com/estuary/connectors/issues/1343

-- @no-replica only the rows are counted
-- @config snapshot.chunk.size=1
SET sql_mode = '';
CREATE TABLE t (id INT, k DOUBLE PRIMARY KEY) ENGINE=MEMORY;
INSERT INTO t VALUES (1, 1e-320), (2, 0.1), (3, -1.7976931348623157e308), (4, 0.30000000000000004);
-- @start
-- @expect 4 times r t id=$i ...
