-- A connector that had a slot and no offset began at the end of the log, and skipped what the slot had kept.
-- Report: https://github.com/debezium/debezium/pull/1220

-- @config snapshot.mode=no_data
CREATE TABLE t (id int PRIMARY KEY);
-- @start
-- @forget-offsets
INSERT INTO t VALUES (1);
-- @start
-- @expect c t id=1
