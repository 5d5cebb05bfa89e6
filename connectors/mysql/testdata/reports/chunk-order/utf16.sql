-- Each row ends a chunk, and the key (utf16) may sort otherwise than it compares.
-- Derived from: https://github.com/estuary/connectors/issues/1343

-- @no-replica only the rows are counted
-- @config snapshot.chunk.size=1
SET sql_mode = '';
CREATE TABLE t (id INT, k VARCHAR(4) COLLATE utf16_bin PRIMARY KEY);
INSERT INTO t VALUES (1, '😀'), (2, 'ｚ'), (3, 'a'), (4, '');
-- @start
-- @expect 4 times r t id=$i ...
