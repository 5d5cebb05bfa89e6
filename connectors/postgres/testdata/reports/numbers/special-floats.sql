-- NaN and infinity of a float became null in the stream, and differed from the snapshot.
-- Report: https://github.com/singer-io/tap-postgres/pull/20

-- @no-replica NaN does not equal itself
CREATE TABLE t (id int PRIMARY KEY, a real, b float8, c float8);
INSERT INTO t VALUES (1, 'NaN', 'Infinity', '-Infinity');
-- @start
INSERT INTO t VALUES (2, 'NaN', 'Infinity', '-Infinity');
-- @expect r t id=1 a=NaN b=+Inf c=-Inf
-- @expect c t id=2 a=NaN b=+Inf c=-Inf
