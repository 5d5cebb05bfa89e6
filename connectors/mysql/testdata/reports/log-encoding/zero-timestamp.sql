-- A session sets its clock, so the times of events go back to 1970.
-- Derived from: https://github.com/DeNA/HandlerSocket-Plugin-for-MySQL/issues/76

CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

INSERT INTO t VALUES (1, 1);
SET timestamp = 1;
ALTER TABLE t RENAME COLUMN v TO w;
INSERT INTO t VALUES (2, 2);
-- @expect c t id=1 v=1
-- @expect c t id=2 w=2
-- @replay
