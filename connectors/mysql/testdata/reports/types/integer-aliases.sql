-- INT1 to INT8 name integers by their bytes.
-- Report: https://github.com/zendesk/maxwell/pull/59

-- @start

CREATE TABLE t (id INT PRIMARY KEY, a INT1, b INT2, c INT3, d INT4, e INT8, f MIDDLEINT, g BOOL);
INSERT INTO t VALUES (1, -1, -2, -3, -4, -8, -3, 2);
-- @expect c t id=1 a=-1 b=-2 c=-3 d=-4 e=-8 f=-3 g=2
