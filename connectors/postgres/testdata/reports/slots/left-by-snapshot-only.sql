-- A reader that only took a snapshot left its slot behind, which retained the log.
-- Report: https://github.com/apache/flink-cdc/issues/4522

-- @config snapshot.mode=initial_only
CREATE TABLE t (id int PRIMARY KEY);
INSERT INTO t VALUES (1);
-- @launch
-- @received 1
-- @await SELECT count(*) = 0 FROM pg_replication_slots
-- @kill
