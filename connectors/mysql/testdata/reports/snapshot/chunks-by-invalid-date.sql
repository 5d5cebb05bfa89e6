-- Keys are dates that do not exist.
-- Manual: ALLOW_INVALID_DATES

-- @config event.converting.failure.handling.mode=warn
-- @config snapshot.chunk.size=1
SET sql_mode = 'ALLOW_INVALID_DATES';
CREATE TABLE t (id INT, k DATE, PRIMARY KEY (k, id));
INSERT INTO t VALUES (1, 0), (2, '2020-00-00'), (3, '2020-02-31'), (4, '2020-02-31'), (5, '2020-03-01');
-- @start

-- @expect 5 times r t id=$i ...
