-- A date has a month and a day, but the year zero, which no calendar has.
-- Report: https://github.com/airbytehq/airbyte/issues/16574

SET sql_mode = '';
CREATE TABLE t (id INT PRIMARY KEY, d DATE);
-- @start

INSERT INTO t VALUES (1, '0000-12-19');
-- @expect c t id=1 d=null
