-- A user with the documented rights could not create the publication, because it did not own the table.
-- Report: https://github.com/risingwavelabs/risingwave/issues/20689

-- @config database.user=cdc
CREATE TABLE t (id int PRIMARY KEY);
CREATE USER cdc REPLICATION PASSWORD 'secret';
GRANT SELECT ON t TO cdc;
GRANT CREATE ON DATABASE $db TO cdc;
-- @invalid public.t PUBLICATION
-- @launch
-- @refused PUBLICATION
