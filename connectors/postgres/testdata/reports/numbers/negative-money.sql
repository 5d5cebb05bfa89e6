-- A negative or missing amount of money crashed the snapshot.
-- Report: https://github.com/debezium/debezium/pull/1229

CREATE TABLE t (id int PRIMARY KEY, v money);
INSERT INTO t VALUES (1, '-0.01'), (2, NULL), (3, '-92233720368547758.08');
-- @start
-- @expect r t id=1 v=-0.01
-- @expect r t id=2 v=null
-- @expect r t id=3 v=-92233720368547758.08
