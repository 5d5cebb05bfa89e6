-- DROP CONSTRAINT removes a check, and the index of the key. The table is gone when that is read.
-- Report: https://github.com/zendesk/maxwell/issues/1773

-- @show key
CREATE TABLE t (a INT NOT NULL, b INT NOT NULL, UNIQUE KEY x (a));
-- @no-replica the table is dropped
-- @start
-- @stop
ALTER TABLE t ADD CONSTRAINT k CHECK ((a > 0) AND (b > 0)), ADD UNIQUE (b);
ALTER TABLE t DROP CONSTRAINT k;
ALTER TABLE t DROP CONSTRAINT x;
INSERT INTO t VALUES (1, 2);
DROP TABLE t;
-- @start
-- @expect c t [b=2] a=1 b=2
