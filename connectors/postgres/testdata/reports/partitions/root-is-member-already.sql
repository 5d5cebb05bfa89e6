-- A root that was in the publication was added again, because the catalog's view lists only its leaves.
-- Report: https://github.com/risingwavelabs/risingwave/pull/18456

CREATE TABLE t (id int PRIMARY KEY) PARTITION BY RANGE (id);
CREATE TABLE t_1 PARTITION OF t DEFAULT;
CREATE PUBLICATION dbz_publication FOR TABLE t;
-- @start
INSERT INTO t VALUES (1);
-- @expect c t_1 id=1
