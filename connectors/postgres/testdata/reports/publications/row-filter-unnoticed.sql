-- A row filter passed all validation, and only a part of the changes was captured.
-- Report: https://github.com/dbtrail/dbtrail/issues/828

CREATE TABLE t (id int PRIMARY KEY);
CREATE PUBLICATION dbz_publication FOR TABLE t WHERE (id > 10);
-- @invalid public.t only some rows
