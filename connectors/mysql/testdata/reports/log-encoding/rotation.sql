-- The log rotates several times, with checksums and with empty files.
-- Report: https://github.com/zendesk/open-replicator/pull/4

CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

INSERT INTO t VALUES (1, 1);
-- @repeat 3 FLUSH BINARY LOGS
INSERT INTO t VALUES (2, 2);
-- @expect c t id=1 v=1
-- @expect c t id=2 v=2
-- @replay
