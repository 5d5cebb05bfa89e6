-- The snapshot of a table with an enum in its primary key crashed again and again.
-- Report: https://github.com/sequinstream/sequin/issues/2149

-- @config snapshot.mode=no_data
-- @config incremental.snapshot.chunk.size=2
CREATE TYPE size AS ENUM ('small', 'medium', 'large');
CREATE TABLE t (size size, id int, PRIMARY KEY (size, id));
INSERT INTO t SELECT size, id FROM unnest(enum_range(NULL::size)) size, generate_series(1, 3) id;
-- @start
-- @signal execute-snapshot {"data-collections": ["public.t"]}
-- @expect 3 times r t size='small' id=$i
-- @expect 3 times r t size='medium' id=$i
-- @expect 3 times r t size='large' id=$i
