-- An array of a composite type that is NULL became an empty one in the snapshot.
-- Report: https://github.com/risingwavelabs/risingwave/pull/25818

-- @config include.unknown.datatypes=true
CREATE TYPE pair AS (a int, b int);
CREATE TABLE t (id int PRIMARY KEY, v pair[]);
INSERT INTO t VALUES (1, NULL), (2, '{}'), (3, '{"(1,2)"}');
-- @start
-- @expect r t id=1 v=null
-- @expect r t id=2 v=[]
-- @expect r t id=3 v=[0x28312c3229]
