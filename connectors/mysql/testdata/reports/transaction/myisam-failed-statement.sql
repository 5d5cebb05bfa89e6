-- A statement fails halfway, and a MyISAM table keeps the first rows.
-- Derived from: https://github.com/alibaba/canal/issues/379

CREATE TABLE t (id INT PRIMARY KEY, v INT) ENGINE = MyISAM;
-- @start

-- @fails 1062 INSERT INTO t VALUES (1, 1), (2, 2), (1, 1), (3, 3)
-- @expect c t id=1 v=1
-- @expect c t id=2 v=2
