-- A user without the attribute REPLICATION passed the validation, and failed at the start.
-- Report: https://github.com/debezium/debezium/pull/1948

-- @config database.user=cdc
CREATE TABLE t (id int PRIMARY KEY);
CREATE PUBLICATION dbz_publication FOR TABLE t;
CREATE USER cdc PASSWORD 'secret';
GRANT SELECT ON t TO cdc;
-- @invalid ALTER ROLE cdc REPLICATION
-- @direct a refused replication login looks like an outage, and is retried
-- @launch
-- @refused REPLICATION
