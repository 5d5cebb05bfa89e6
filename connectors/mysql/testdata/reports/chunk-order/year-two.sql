-- Each row ends a chunk, and the key (year-two) may sort otherwise than it compares.
-- Derived from: https://github.com/estuary/connectors/issues/1343

-- @only mariadb
-- @no-replica only the rows are counted
-- @config snapshot.chunk.size=1
SET sql_mode = '';
CREATE TABLE t (id INT, k YEAR(2) PRIMARY KEY);
INSERT INTO t VALUES (1, 1970), (2, 1999), (3, 2000), (4, 2001), (5, 2069), (6, 1901);
-- @start
-- @expect 6 times r t id=$i ...
