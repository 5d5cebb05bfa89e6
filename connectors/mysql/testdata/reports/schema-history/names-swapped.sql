-- One statement swaps the names of two columns.
-- Derived from: https://github.com/zendesk/maxwell/issues/468

CREATE TABLE t (id INT PRIMARY KEY, w INT, v INT);
-- @start

ALTER TABLE t CHANGE w v INT, CHANGE v w INT;
INSERT INTO t VALUES (1, 2, 3);
-- @expect c t id=1 v=2 w=3
-- @replay
