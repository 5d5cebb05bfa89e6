-- The server compares FLOAT(M,D) approximately.
-- Manual: FLOAT

-- @config snapshot.chunk.size=1
CREATE TABLE t (id INT, k FLOAT(7,2) PRIMARY KEY);
INSERT INTO t VALUES (1, 0.1), (2, 0.7), (3, 1.3), (4, 9999.99);
-- @start

-- @expect 4 times r t id=$i ...
