-- DROP COLUMN ends with CASCADE, which the server ignores.
-- Report: https://github.com/zendesk/maxwell/issues/458

CREATE TABLE t (id INT PRIMARY KEY, x INT, v INT);
-- @start

ALTER TABLE t DROP COLUMN x CASCADE;
INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 v=1
