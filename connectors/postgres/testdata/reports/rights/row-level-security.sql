-- Row level security made the snapshot empty without an error, while the stream had all rows.
-- Report: https://github.com/powersync-ja/powersync-service/pull/275

-- @config database.user=cdc
CREATE TABLE t (id int PRIMARY KEY);
ALTER TABLE t ENABLE ROW LEVEL SECURITY;
CREATE PUBLICATION dbz_publication FOR TABLE t;
CREATE USER cdc REPLICATION PASSWORD 'secret';
GRANT SELECT ON t TO cdc;
INSERT INTO t VALUES (1);
-- @invalid public.t BYPASSRLS

ALTER ROLE cdc BYPASSRLS;
-- @start
-- @expect r t id=1
