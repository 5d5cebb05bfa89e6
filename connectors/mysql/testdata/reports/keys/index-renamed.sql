-- The index of the key is renamed and dropped. The table is gone when that is read.
-- Report: https://github.com/zendesk/maxwell/issues/376

-- @show key
CREATE TABLE t (a INT NOT NULL, b INT NOT NULL, UNIQUE KEY x (a));
-- @no-replica the table is dropped
-- @start
-- @stop
ALTER TABLE t RENAME INDEX x TO y;
ALTER TABLE t ADD UNIQUE x (b DESC);
DROP INDEX y ON t;
INSERT INTO t VALUES (1, 2);
DROP TABLE t;
-- @start
-- @expect c t [b=2] a=1 b=2
