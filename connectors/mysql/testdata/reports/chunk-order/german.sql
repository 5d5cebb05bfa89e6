-- Each row ends a chunk, and the key (german) may sort otherwise than it compares.
-- Derived from: https://github.com/estuary/connectors/issues/1343

-- @no-replica only the rows are counted
-- @config snapshot.chunk.size=1
SET sql_mode = '';
CREATE TABLE t (id INT, k VARCHAR(2) COLLATE latin1_german2_ci PRIMARY KEY);
INSERT INTO t VALUES (1, 'ää'), (2, 'af'), (3, 'ß'), (4, 'st'), (5, 'ad');
-- @start
-- @expect 5 times r t id=$i ...
