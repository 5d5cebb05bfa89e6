-- A NULL in an array failed the snapshot.
-- Report: https://github.com/risingwavelabs/risingwave/pull/16457

CREATE TABLE t (id int PRIMARY KEY, a int[], b numeric(4, 1)[], c date[]);
INSERT INTO t VALUES (1, '{1,NULL}', '{NULL,1.5}', '{NULL}');
-- @start
-- @expect r t id=1 a=[1,null] b=[null,1.5] c=[null]
