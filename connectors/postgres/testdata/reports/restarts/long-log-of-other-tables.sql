-- A reader that had much log of other tables before it gave up before the first change of its own.
-- Report: https://github.com/airbytehq/airbyte/issues/31312

-- @slow the log is long
-- @config table.include.list=public.t
CREATE TABLE t (id int PRIMARY KEY);
CREATE TABLE other (v int);
-- @start
-- @stop

INSERT INTO other SELECT generate_series(1, 500000);
INSERT INTO t VALUES (1);
-- @start
-- @expect c t id=1
