-- A binary session's bytes are taken as the column's latin1.
-- Manual: SET NAMES binary

-- @start

SET NAMES binary;
-- @encoded latin1 CREATE TABLE t (id INT PRIMARY KEY, e ENUM('é', 'b') CHARSET latin1)
INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 e='é'
