-- The snapshot had all columns, and the stream only those that the publication lists.
-- Report: https://github.com/dbtrail/dbtrail/pull/886

CREATE TABLE t (id int PRIMARY KEY, secret text NOT NULL, v int);
CREATE PUBLICATION dbz_publication FOR TABLE t (id, v);
INSERT INTO t VALUES (1, 'a', 1);
-- @start
UPDATE t SET v = 2;
-- @expect r t id=1 v=1
-- @expect u t id=1 v=2
