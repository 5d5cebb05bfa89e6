-- A chunk ends with an empty key.
-- Derived from: https://github.com/airbytehq/airbyte/pull/28757

-- @config snapshot.chunk.size=1
CREATE TABLE t (v INT, id VARCHAR(9) PRIMARY KEY);
INSERT INTO t VALUES (1, ''), (2, '\t'), (3, 'a'), (4, ' a');
-- @start
-- @expect 4 times r t v=$i ...
