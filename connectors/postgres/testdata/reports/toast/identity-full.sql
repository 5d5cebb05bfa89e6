-- With REPLICA IDENTITY FULL an unchanged large value became null, although the old row has it.
-- Report: https://github.com/datazip-inc/olake/pull/987

CREATE TABLE t (id int PRIMARY KEY, v int, big text);
ALTER TABLE t ALTER big SET STORAGE EXTERNAL, REPLICA IDENTITY FULL;
INSERT INTO t VALUES (1, 1, repeat('x', 9000));
-- @start
UPDATE t SET v = 2;
-- @expect r t id=1 v=1 big='xxx...
-- @expect u t id=1 v=2 big='xxx...
