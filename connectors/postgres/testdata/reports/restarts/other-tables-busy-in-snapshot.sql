-- While other tables were written during the first snapshot, the slot was confirmed beyond the saved offset.
-- Report: https://github.com/airbytehq/airbyte/issues/49803

-- @config table.include.list=public.t,public.gate
CREATE TABLE t (id int PRIMARY KEY);
CREATE TABLE other (v int);
INSERT INTO t VALUES (1);
-- @hold-snapshot gate
INSERT INTO other VALUES (1);
-- @release-snapshot
-- @received 1
-- @kill
-- @start
-- @expect r t id=1
