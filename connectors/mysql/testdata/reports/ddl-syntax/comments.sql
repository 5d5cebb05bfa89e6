-- Comments of all kinds contain quotes and SQL.
-- Report: https://github.com/zendesk/maxwell/issues/1628

CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

/* it's a
   DROP TABLE t */ ALTER # don't
  TABLE t -- , DROP v
  ADD w INT COMMENT '/* , DROP v';
INSERT INTO t VALUES (1, 2, 3);
-- @expect c t id=1 v=2 w=3
