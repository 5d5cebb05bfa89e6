-- The timestamp -infinity was read as a day in the year 292269055 BC.
-- Report: https://github.com/airbytehq/airbyte/issues/19952

-- @config date.infinity.mode=null
CREATE TABLE t (id int PRIMARY KEY, a timestamp, b date);
-- @start
INSERT INTO t VALUES (1, '-infinity', 'infinity');
-- @expect c t id=1 a=null b=null
