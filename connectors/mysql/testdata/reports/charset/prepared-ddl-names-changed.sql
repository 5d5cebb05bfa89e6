-- The character set changes between PREPARE and EXECUTE.
-- Manual: PREPARE

-- @start

PREPARE p FROM 'CREATE TABLE t (id INT PRIMARY KEY, e ENUM(''é'', ''b''))';
SET NAMES latin1;
EXECUTE p;
INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 e='é'
