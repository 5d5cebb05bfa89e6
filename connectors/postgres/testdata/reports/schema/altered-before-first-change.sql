-- A change of the schema between the snapshot and the first streamed row was not noticed.
-- Report: https://github.com/PeerDB-io/peerdb/pull/1438

CREATE TABLE t (id int PRIMARY KEY, v int);
INSERT INTO t VALUES (1, 1);
-- @start
ALTER TABLE t ALTER v TYPE numeric(5, 2);
UPDATE t SET v = 1.25;
-- @expect r t id=1 v=1
-- @expect u t id=1 v=1.25
