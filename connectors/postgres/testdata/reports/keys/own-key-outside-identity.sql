-- With message.key.columns and the default replica identity, deletes had keys of nulls.
-- Report: https://github.com/debezium/debezium/pull/4352

-- @config message.key.columns=public.t:code
CREATE TABLE t (id int PRIMARY KEY, code text);
-- @invalid public.t deletes IDENTITY FULL
