-- A published table without a replica identity crashed the reader, and could not be updated.
-- Report: https://github.com/supabase/etl/issues/22

-- @config table.insert.only.list=public.t
-- @no-replica the update is not published
CREATE TABLE t (id int, body text);
-- @start
INSERT INTO t VALUES (1, 'a');
UPDATE t SET body = 'b';
-- @expect c t id=1 body='a'
-- @status only inserts public.t
