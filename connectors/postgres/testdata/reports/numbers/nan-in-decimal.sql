-- NaN in a numeric(12, 2) crashed the reader, because a decimal can't hold it.
-- Report: https://github.com/ClickHouse/walshadow/issues/106

-- @config event.converting.failure.handling.mode=warn
CREATE TABLE t (id int PRIMARY KEY, v numeric(12, 2));
-- @start
INSERT INTO t VALUES (1, 'NaN'), (2, 3.14);
-- @expect c t id=1 v=null
-- @expect c t id=2 v=3.14
-- @warning public.t.v
