-- The snapshot ignored the row filter of the publication, so it had rows that were never updated.
-- Report: https://github.com/supabase/etl/pull/389

CREATE TABLE t (id int PRIMARY KEY, region text);
ALTER TABLE t REPLICA IDENTITY FULL;
CREATE PUBLICATION dbz_publication FOR TABLE t WHERE (region = 'us');
INSERT INTO t VALUES (1, 'us'), (2, 'eu');
-- @start
UPDATE t SET region = 'eu' WHERE id = 1;
UPDATE t SET region = 'us' WHERE id = 2;
-- @expect r t id=1 region='us'
-- @expect d t id=1 region='us'
-- @expect c t id=2 region='us'
