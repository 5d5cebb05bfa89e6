-- A value of several bits could not be read, since each bit column was taken for a boolean.
-- Report: https://github.com/airbytehq/airbyte/issues/4071

CREATE TABLE t (id int PRIMARY KEY, a bit(1), b bit(3), c varbit);
-- @start
INSERT INTO t VALUES (1, B'1', B'101', B'1000000001');
-- @expect c t id=1 a=true b=0x05 c=0x0102
