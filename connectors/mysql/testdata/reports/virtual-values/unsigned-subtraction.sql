-- The server's sql_mode allows a negative difference of unsigned numbers, and a virtual column has one.
-- Derived from: https://github.com/pingcap/tidb/issues/59787

-- @except 11.8 generated columns are not in row images
-- @global sql_mode='NO_UNSIGNED_SUBTRACTION'
SET sql_mode = DEFAULT;
CREATE TABLE t (id INT PRIMARY KEY, a INT UNSIGNED, b INT UNSIGNED, d BIGINT AS (a - b) VIRTUAL);
INSERT INTO t (id, a, b) VALUES (1, 1, 3);
-- @start
-- @expect r t id=1 a=1 b=3 d=-2
DELETE FROM t;
-- @expect d t id=1 a=1 b=3 d=-2
