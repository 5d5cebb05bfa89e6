-- Two columns of one type change places and change back while the connector is stopped.
-- Report: https://github.com/go-mysql-org/go-mysql/issues/905

CREATE TABLE t (id INT PRIMARY KEY, v INT, w INT);
-- @start

-- @stop
ALTER TABLE t MODIFY v INT AFTER w;
INSERT INTO t VALUES (5, 6, 7);
ALTER TABLE t MODIFY w INT AFTER v;
-- @start
-- @expect c t id=5 w=6 v=7

INSERT INTO t VALUES (1, 2, 3);
-- @expect c t id=1 v=2 w=3
