-- A date has a month and a day, but the year zero, which only the calendar of ISO 8601 has. Events use that one.
-- Report: https://github.com/airbytehq/airbyte/issues/16574

SET sql_mode = '';
CREATE TABLE t (id INT PRIMARY KEY, d DATE);
-- @start

INSERT INTO t VALUES (1, '0000-12-19');
-- @expect c t id=1 d=0000-12-19
