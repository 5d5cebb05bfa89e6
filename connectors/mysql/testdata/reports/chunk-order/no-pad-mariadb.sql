-- Each row ends a chunk, and the key (no-pad-mariadb) may sort otherwise than it compares.
-- Derived from: https://github.com/estuary/connectors/issues/1343

-- @only mariadb
-- @no-replica only the rows are counted
-- @config snapshot.chunk.size=1
SET sql_mode = '';
CREATE TABLE t (id INT, k CHAR(4) COLLATE utf8mb4_nopad_bin PRIMARY KEY);
INSERT INTO t VALUES (1, 'a'), (2, 'a\t'), (3, 'a\0'), (4, 'b'), (5, '');
-- @start
-- @expect 5 times r t id=$i ...
