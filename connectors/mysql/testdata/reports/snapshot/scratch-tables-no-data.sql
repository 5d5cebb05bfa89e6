-- Other jobs create and drop tables while the definitions are read without locks.
-- Report: https://github.com/risingwavelabs/risingwave/issues/26797

-- @config snapshot.locking.mode=none
-- @config snapshot.mode=no_data
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @repeat 100 CREATE TABLE u$i (id INT PRIMARY KEY)
CREATE PROCEDURE p() BEGIN CREATE TABLE scratch (id INT PRIMARY KEY); DO SLEEP(0.4); DROP TABLE scratch; DO SLEEP(0.4); END;
-- @meanwhile CALL p()
-- @start
INSERT INTO t VALUES (2, 2);
-- @expect c t id=2 v=2
