-- A virtual column makes a date of a text that is none. For the application that is null.
-- Derived from: https://github.com/pingcap/tidb/issues/40066

-- @config event.converting.failure.handling.mode=warn
CREATE TABLE t (id INT PRIMARY KEY, s VARCHAR(10), y INT AS (YEAR(s)) VIRTUAL);
INSERT IGNORE INTO t (id, s) VALUES (1, '2023-02-30');
-- @start
-- @expect r t id=1 s='2023-02-30' y=null
DELETE IGNORE FROM t;
-- @expect d t id=1 s='2023-02-30' y=null

-- An invalid date that is stored must be read as before, which the replica checks.
SET sql_mode = 'ALLOW_INVALID_DATES';
CREATE TABLE u (id INT PRIMARY KEY, n INT AS (id + 1) VIRTUAL, d DATE, at DATETIME NOT NULL);
INSERT INTO u (id, d, at) VALUES (1, '2023-02-30', '2023-09-31 10:00:00');
-- @expect c u id=1 n=2 ...
