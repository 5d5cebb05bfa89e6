-- Whether a partition can be updated depends on its own replica identity, and not on that of the published root.
-- Derived from: https://github.com/sequinstream/sequin/issues/1257

-- @no-replica the update is not published
-- @config publish.via.partition.root=true
CREATE TABLE t (id int, v int) PARTITION BY RANGE (id);
CREATE TABLE t_1 PARTITION OF t DEFAULT;
ALTER TABLE t REPLICA IDENTITY FULL;
-- @invalid ALTER TABLE "public"."t_1" IDENTITY FULL
-- @config table.insert.only.list=public.t
-- @start
INSERT INTO t VALUES (1, 1);
UPDATE t SET v = 2;
-- @expect c t id=1 v=1
