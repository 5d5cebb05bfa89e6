-- A mistyped year such as 20231 could not be written in the format of the events.
-- Report: https://github.com/estuary/connectors/pull/933

CREATE TABLE t (id int PRIMARY KEY, a date, b timestamp, c timestamptz);
-- @start
INSERT INTO t VALUES (1, '20231-01-02', '20231-01-02 03:04:05', '20231-01-02 03:04:05+00');
-- @expect c t id=1 a=20231-01-02 b=20231-01-02T03:04:05 c='+20231-01-02T03:04:05.000000Z'
