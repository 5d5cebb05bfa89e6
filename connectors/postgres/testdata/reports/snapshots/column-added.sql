-- A column was added during the snapshot, and the rows no longer fitted the schema.
-- Report: https://github.com/xataio/pgstream/pull/1058

-- @allow-repeats changes may come before the rows of the snapshot
CREATE TABLE t (id int PRIMARY KEY);
INSERT INTO t VALUES (1), (2);
-- @hold-snapshot gate
ALTER TABLE t ADD v int;
UPDATE t SET v = id;
-- @release-snapshot
-- @equals t
