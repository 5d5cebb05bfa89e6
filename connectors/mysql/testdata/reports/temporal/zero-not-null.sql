-- Zero dates in columns that can't be null become the epoch.
-- Report: https://github.com/airbytehq/airbyte/issues/81630

-- @config event.converting.failure.handling.mode=warn
SET sql_mode = '';
CREATE TABLE t (id INT PRIMARY KEY, d DATE NOT NULL, dt DATETIME NOT NULL, ts TIMESTAMP NOT NULL);
-- @start

INSERT INTO t VALUES (1, 0, 0, 0);
-- @expect c t id=1 d=1970-01-01 dt=1970-01-01T00:00:00 ts='1970-01-01T00:00:00Z'
