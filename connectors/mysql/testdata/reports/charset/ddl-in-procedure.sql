-- A latin1 session calls a procedure that was written in UTF-8.
-- Manual: stored routines

CREATE PROCEDURE p() CREATE TABLE t (id INT PRIMARY KEY, e ENUM('é', 'b'));
-- @start

SET NAMES latin1;
CALL p();
INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 e='é'
