-- A table is dropped while a snapshot without locks begins.
-- Report: https://github.com/risingwavelabs/risingwave/issues/26797

-- @config snapshot.locking.mode=none
CREATE TABLE t (id INT PRIMARY KEY, v INT);
INSERT INTO t VALUES (1, 1);
CREATE PROCEDURE p(i INT) BEGIN IF i = 1 THEN DROP TABLE z; END IF; DO SLEEP(0.1); END;
CREATE TABLE z (id INT PRIMARY KEY);
-- This reader delays the statement below for two seconds.
-- @session reader
SET wait_timeout = 2;
BEGIN;
SELECT * FROM z;
-- @session main
-- @meanwhile CALL p($i)
DO SLEEP(0.3);
-- @start
-- @expect r t id=1 v=1
INSERT INTO t VALUES (2, 2);
-- @expect c t id=2 v=2
