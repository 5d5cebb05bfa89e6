-- The connector took its columns from the catalog, which was ahead of the stream, and lost a column that was added later.
-- Report: https://github.com/PeerDB-io/peerdb/pull/3768

CREATE TABLE t (id int PRIMARY KEY);
-- @start
-- @stop

ALTER TABLE t ADD good int;
INSERT INTO t VALUES (1, 1);
ALTER TABLE t ADD lost int;
-- @start
INSERT INTO t VALUES (2, 2, 2);
-- @expect c t id=1 good=1
-- @expect c t id=2 good=2 lost=2
