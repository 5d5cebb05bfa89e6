-- A slot that exists exports no snapshot, so the rows were read at another point than the one where the stream began.
-- Report: https://github.com/ConduitIO/conduit-connector-postgres/pull/316

-- @allow-repeats what the slot has kept may come before the rows
CREATE TABLE t (id int PRIMARY KEY, v int);
-- @start
-- @forget-offsets
INSERT INTO t VALUES (1, 1), (2, 2);
UPDATE t SET v = 3;
DELETE FROM t WHERE id = 2;
-- @start
-- @equals t
