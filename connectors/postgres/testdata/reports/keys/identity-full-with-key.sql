-- With REPLICA IDENTITY FULL all columns were taken for the key, so each update was a delete and an insert.
-- Report: https://github.com/powersync-ja/powersync-service/issues/397

-- @show key before
CREATE TABLE t (id int PRIMARY KEY, v int);
ALTER TABLE t REPLICA IDENTITY FULL;
-- @start
INSERT INTO t VALUES (1, NULL);
UPDATE t SET v = 2;
-- @expect c t [id=1] [null] id=1 v=null
-- @expect u t [id=1] [id=1 v=null] id=1 v=2
