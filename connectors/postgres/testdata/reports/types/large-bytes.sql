-- A row with a file of 600 kB came as an error and without its values.
-- Report: https://github.com/supabase/realtime/issues/252

CREATE TABLE t (id int PRIMARY KEY, v bytea);
-- @start
INSERT INTO t VALUES (1, convert_to(repeat('abc', 500000), 'UTF8'));
-- @equals t
