-- Intervals, including negative ones of many hours, differed between snapshot and stream.
-- Report: https://github.com/airbytehq/airbyte/pull/14534

-- @config interval.handling.mode=numeric
CREATE TABLE t (id int PRIMARY KEY, a interval, b interval);
-- @start
INSERT INTO t VALUES (1, 'P1Y2M3DT4H5M6.78S', '-178000000');
-- @expect c t id=1 a=37091106780000 b=-178000000000000
