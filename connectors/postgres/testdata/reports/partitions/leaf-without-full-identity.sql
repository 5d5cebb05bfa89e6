-- Updates had no old values, because only the root had REPLICA IDENTITY FULL.
-- Report: https://github.com/sequinstream/sequin/issues/1257

-- @config publish.via.partition.root=true
-- @no-replica the server sends nulls as the old values
CREATE TABLE t (id int PRIMARY KEY, v int) PARTITION BY RANGE (id);
CREATE TABLE t_1 PARTITION OF t DEFAULT;
ALTER TABLE t REPLICA IDENTITY FULL;
-- @invalid public.t_1 IDENTITY
-- @start
INSERT INTO t VALUES (1, 1);
UPDATE t SET v = 2;
-- @expect c t id=1 v=1
-- @expect u t id=1 v=2
