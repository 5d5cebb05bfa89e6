-- Dates lie before 1970, in the gap of the Gregorian reform, and at the end of the range.
-- Derived from: https://github.com/airbytehq/airbyte/issues/3931

CREATE TABLE t (id INT PRIMARY KEY, d DATE, dt DATETIME(6));
-- @start

INSERT INTO t VALUES (1, '1582-10-10', '1969-12-31 23:59:59.999999'), (2, '1000-01-01', '9999-12-31 23:59:59.999999');
-- @expect c t id=1 d=1582-10-10 dt=1969-12-31T23:59:59.999999
-- @expect c t id=2 d=1000-01-01 dt=9999-12-31T23:59:59.999999
