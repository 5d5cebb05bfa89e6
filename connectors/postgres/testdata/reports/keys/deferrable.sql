-- A deferrable primary key is no replica identity, so updates and deletes were left out in silence.
-- Report: https://github.com/eulerto/wal2json/issues/62

-- @config table.insert.only.list=public.t
-- @no-replica the update is not published
CREATE TABLE t (id int PRIMARY KEY DEFERRABLE INITIALLY DEFERRED, v int);
-- @start
INSERT INTO t VALUES (1, 1);
UPDATE t SET v = 2;
-- @expect c t id=1 v=1
-- @status only inserts public.t
