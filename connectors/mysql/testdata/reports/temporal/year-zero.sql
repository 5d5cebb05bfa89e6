-- The YEAR 0000 is stored as the byte 0, and is not 1900.
-- Report: https://github.com/MaterializeInc/materialize/pull/36649

CREATE TABLE t (id INT PRIMARY KEY, a YEAR, b YEAR, c YEAR);
-- @start

INSERT INTO t VALUES (1, 0, 1901, 2155);
-- @expect c t id=1 a=0 b=1901 c=2155
