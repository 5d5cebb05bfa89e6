-- An unchanged large array of integers that is NOT NULL arrived as null.
-- Report: https://github.com/2ndQuadrant/pglogical/issues/8

-- @no-replica it does not know this form of the placeholder
CREATE TABLE t (id int PRIMARY KEY, v int, big int[] NOT NULL);
ALTER TABLE t ALTER big SET STORAGE EXTERNAL;
INSERT INTO t VALUES (1, 1, array_fill(7, '{2000}'));
-- @start
UPDATE t SET v = 2;
-- @expect r t id=1 v=1 big=[7,7,...
-- @expect u t id=1 v=2 big=[95,95,100,101,98,...
