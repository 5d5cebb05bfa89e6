-- A partitioned table gave no records, although its publication had publish_via_partition_root.
-- Report: https://github.com/airbytehq/airbyte/issues/13442

-- @config publication.autocreate.mode=disabled
-- @config table.include.list=public.t
CREATE TABLE t (id int PRIMARY KEY) PARTITION BY RANGE (id);
CREATE TABLE t_1 PARTITION OF t DEFAULT;
CREATE PUBLICATION dbz_publication FOR ALL TABLES WITH (publish_via_partition_root);
INSERT INTO t VALUES (1);
-- @start
INSERT INTO t VALUES (2);
-- @expect r t id=1
-- @expect c t id=2
