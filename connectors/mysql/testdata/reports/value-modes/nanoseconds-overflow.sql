-- The end of time does not fit into 64 bits of nanoseconds. It must not wrap around.
-- Report: https://github.com/debezium/debezium/pull/7529

-- @config event.converting.failure.handling.mode=warn
-- @config time.precision.mode=nanoseconds
CREATE TABLE t (id INT PRIMARY KEY, at DATETIME(6));
INSERT INTO t VALUES (1, '9999-12-31 23:59:59');
-- @start
-- @expect r t id=1 at=null

INSERT INTO t VALUES (2, '2262-04-11 23:47:16.854776'), (3, '1677-09-21 00:12:43.145224');
-- @expect c t id=2 at=null
-- @expect c t id=3 at=null
-- @warning nanoseconds
