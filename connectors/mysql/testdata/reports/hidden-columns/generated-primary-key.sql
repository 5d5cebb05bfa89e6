-- The server adds an invisible primary key to a table that has none.
-- Report: https://github.com/MaterializeInc/materialize/issues/25570

-- @only mysql
-- @show key
-- @start

SET sql_generate_invisible_primary_key = ON;
CREATE TABLE t (v INT);
INSERT INTO t VALUES (7);
-- @expect c t [my_row_id=1] my_row_id=1 v=7
