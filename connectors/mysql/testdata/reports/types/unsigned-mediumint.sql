-- The three bytes of a MEDIUMINT are extended with or without a sign.
-- Report: https://github.com/datazip-inc/olake/pull/1074

CREATE TABLE t (id INT PRIMARY KEY, a MEDIUMINT UNSIGNED, b MEDIUMINT);
-- @start

INSERT INTO t VALUES (1, 16777215, -8388608);
-- @expect c t id=1 a=16777215 b=-8388608
