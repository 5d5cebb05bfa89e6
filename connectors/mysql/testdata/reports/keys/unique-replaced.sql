-- One statement adds a unique index and drops another if it exists. The table is gone when that is read.
-- Report: https://github.com/zendesk/maxwell/issues/2088

-- @only mariadb
-- @show key
CREATE TABLE t (a INT NOT NULL, b INT NOT NULL, UNIQUE KEY x (a));
-- @no-replica the table is dropped
-- @start
-- @stop
ALTER TABLE t ADD UNIQUE INDEX y (b), DROP INDEX IF EXISTS x, DROP INDEX IF EXISTS z, LOCK=NONE;
INSERT INTO t VALUES (1, 2);
DROP TABLE t;
-- @start
-- @expect c t [b=2] a=1 b=2
