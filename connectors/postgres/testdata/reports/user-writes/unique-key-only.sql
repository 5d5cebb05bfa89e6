-- An application could not update a published table that has a unique key and no primary key.
-- Report: https://github.com/mastra-ai/mastra/issues/13097

-- @config table.insert.only.list=public.t
-- @no-replica the update is not published
CREATE TABLE t (run text NOT NULL UNIQUE, v int);
-- @start
INSERT INTO t VALUES ('a', 1);
INSERT INTO t VALUES ('a', 2) ON CONFLICT (run) DO UPDATE SET v = 2;
-- @expect c t run='a' v=1
