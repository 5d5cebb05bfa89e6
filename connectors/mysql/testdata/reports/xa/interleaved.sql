-- Several transactions are prepared at once, and end in another order.
-- Report: https://github.com/alibaba/canal/issues/626

CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

-- @session a
XA START 'a';
INSERT INTO t VALUES (1, 1);
XA END 'a';
XA PREPARE 'a';
-- @session b
XA START 'b';
INSERT INTO t VALUES (2, 2);
XA END 'b';
XA PREPARE 'b';
-- @session c
XA START 'c';
INSERT INTO t VALUES (3, 3);
XA END 'c';
XA PREPARE 'c';
XA COMMIT 'c';
-- @session b
XA ROLLBACK 'b';
-- @session a
XA COMMIT 'a';
-- @expect c t id=3 v=3
-- @expect c t id=1 v=1
-- @replay
