-- An insert into a table whose columns had all been dropped ended the stream.
-- Report: https://github.com/confluentinc/bottledwater-pg/issues/97

-- @config table.insert.only.list=public.t
CREATE TABLE t (v int);
-- @start
ALTER TABLE t DROP v;
INSERT INTO t DEFAULT VALUES;
-- @expect c t ...
