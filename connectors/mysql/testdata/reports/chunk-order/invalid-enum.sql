-- Each row ends a chunk, and the key (invalid-enum) may sort otherwise than it compares.
-- Derived from: https://github.com/estuary/connectors/issues/1343

-- @no-replica only the rows are counted
-- @config snapshot.chunk.size=1
SET sql_mode = '';
CREATE TABLE t (id INT, k ENUM('z','','a') PRIMARY KEY);
INSERT INTO t VALUES (1, 0), (2, 1), (3, 2), (4, 3);
-- @start
-- @expect 4 times r t id=$i ...
