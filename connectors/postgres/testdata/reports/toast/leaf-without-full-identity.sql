-- If only the root has REPLICA IDENTITY FULL, the old row looks complete and has nulls. They must not replace large values.
-- Derived from: https://github.com/sequinstream/sequin/issues/1257

-- @config publish.via.partition.root=true
-- @no-replica the new key has only the placeholder
CREATE TABLE t (id int PRIMARY KEY, big text) PARTITION BY RANGE (id);
ALTER TABLE t ALTER big SET STORAGE EXTERNAL, REPLICA IDENTITY FULL;
CREATE TABLE t_1 PARTITION OF t DEFAULT;
INSERT INTO t VALUES (1, repeat('x', 9000));
-- @start
UPDATE t SET id = 2;
-- @expect r t id=1 big='xxx...
-- @expect d t id=1 big=null
-- @expect c t id=2 big='xxx...
