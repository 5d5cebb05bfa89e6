-- The creation of the publication failed with the server's bare "permission denied for database".
-- Report: https://github.com/planetscale/pgcopydb/pull/59

-- @config database.user=cdc
CREATE ROLE owners;
CREATE USER cdc REPLICATION PASSWORD 'secret' IN ROLE owners;
CREATE TABLE t (id int PRIMARY KEY);
ALTER TABLE t OWNER TO owners;
-- @invalid GRANT CREATE $db

GRANT CREATE ON DATABASE $db TO cdc;
-- @start
INSERT INTO t VALUES (1);
-- @expect c t id=1
