-- The text of intervals and floats depended on settings of the database.
-- Report: https://github.com/supabase/etl/pull/213

ALTER DATABASE $db SET IntervalStyle = sql_standard;
ALTER DATABASE $db SET extra_float_digits = -10;
CREATE TABLE t (id int PRIMARY KEY, a interval, b float8);
-- @start
INSERT INTO t VALUES (1, '-1 day -1 second', 0.1234567890123456);
-- @expect c t id=1 a=-86401000000 b=0.1234567890123456
