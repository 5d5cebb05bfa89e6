-- A transaction with a temporary table is rolled back, and DDL follows.
-- Report: https://github.com/zendesk/maxwell/issues/2018

CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

BEGIN;
INSERT INTO t VALUES (9, 9);
CREATE TEMPORARY TABLE scratch (id INT);
DROP TEMPORARY TABLE scratch;
ROLLBACK;
ALTER TABLE t ADD w INT;
INSERT INTO t VALUES (1, 2, 3);
-- @expect c t id=1 v=2 w=3
