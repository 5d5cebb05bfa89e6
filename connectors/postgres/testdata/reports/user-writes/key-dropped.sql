-- A published table lost its replica identity in a deployment, and then refused updates.
-- Derived from: https://github.com/Schema-Smith/SchemaSmith/issues/407

-- @config table.insert.only.list=public.t
-- @no-replica the update is not published
CREATE TABLE t (id int PRIMARY KEY, v int);
-- @start
ALTER TABLE t DROP CONSTRAINT t_pkey;
-- @await SELECT count(*) = 0 FROM pg_publication_tables JOIN pg_publication USING (pubname) WHERE pubupdate
UPDATE t SET v = 2;
-- @warning public.t identity
