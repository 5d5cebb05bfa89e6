-- With slot.drop.on.stop, the changes between a failure and the restart were lost in silence.
-- Report: https://github.com/apache/flink-cdc/issues/2431

-- @config slot.drop.on.stop=true
-- @no-replica a change is lost, as configured
CREATE TABLE t (id int PRIMARY KEY);
-- @start
-- @stop
-- @await SELECT count(*) = 0 FROM pg_replication_slots

INSERT INTO t VALUES (1);
-- @start
-- @warning $slot missing
