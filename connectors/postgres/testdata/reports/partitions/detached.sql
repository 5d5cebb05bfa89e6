-- A partition that is detached under a publication for all tables has to go on as a table of its own.
-- Report: https://github.com/supabase/etl/pull/410

-- @no-replica the rows of the root leave without events
CREATE TABLE t (id int PRIMARY KEY) PARTITION BY RANGE (id);
CREATE TABLE t_1 PARTITION OF t DEFAULT;
CREATE PUBLICATION dbz_publication FOR ALL TABLES WITH (publish_via_partition_root);
-- @allow-repeats the row may come from the stream and from a snapshot
-- @start
ALTER TABLE t DETACH PARTITION t_1;
INSERT INTO t_1 VALUES (1);
-- @equals t_1
