-- Targets that replace whole rows stored the placeholder. The value can be read from the table instead.
-- Report: https://github.com/datazip-inc/olake/issues/1175

-- @config toast.mode=fetch
CREATE TABLE t (id int PRIMARY KEY, v int, big text);
ALTER TABLE t ALTER big SET STORAGE EXTERNAL;
INSERT INTO t VALUES (1, 1, repeat('x', 9000));
-- @start
UPDATE t SET v = 2;
-- @expect r t id=1 v=1 big='xxx...
-- @expect u t id=1 v=2 big='xxx...
