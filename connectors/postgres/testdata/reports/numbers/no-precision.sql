-- A numeric without precision and scale was refused, because its modifier -1 was taken for numbers.
-- Report: https://github.com/MaterializeInc/materialize/pull/9268

CREATE TABLE t (id int PRIMARY KEY, v numeric);
-- @start
INSERT INTO t VALUES (1, 123.45), (2, -0.001), (3, 18446744073709551616);
-- @expect c t id=1 v={scale=2 value=0x3039}
-- @expect c t id=2 v={scale=3 value=0xff}
-- @expect c t id=3 v={scale=0 value=0x010000000000000000}
