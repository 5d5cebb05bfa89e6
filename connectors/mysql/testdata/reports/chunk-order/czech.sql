-- Each row ends a chunk, and the key (czech) may sort otherwise than it compares.
-- Derived from: https://github.com/estuary/connectors/issues/1343

-- @no-replica only the rows are counted
-- @config snapshot.chunk.size=1
SET sql_mode = '';
CREATE TABLE t (id INT, k VARCHAR(4) COLLATE latin2_czech_cs PRIMARY KEY);
INSERT INTO t VALUES (1, 'c'), (2, 'ch'), (3, 'h'), (4, 'C'), (5, 'i'), (6, 'a b');
-- @start
-- @expect 6 times r t id=$i ...
