-- ALLOW_INVALID_DATES stores days that their month does not have. They must not roll over.
-- Report: https://github.com/debezium/debezium/pull/3623

-- @config event.converting.failure.handling.mode=warn
SET sql_mode = 'ALLOW_INVALID_DATES';
CREATE TABLE t (id INT PRIMARY KEY, d DATE, dt DATETIME, n DATE NOT NULL);
-- @start

INSERT INTO t VALUES (1, '2022-09-31', '2023-02-29 10:00:00', '1900-02-29');
-- @expect c t id=1 d=null dt=null n=1970-01-01
