-- A slot that was created before its publication failed for ever with "publication does not exist".
-- Report: https://github.com/airbytehq/airbyte/pull/13949

-- @config snapshot.mode=no_data
CREATE TABLE t (id int PRIMARY KEY);
SELECT pg_create_logical_replication_slot('$slot', 'pgoutput');
INSERT INTO t VALUES (1);
CREATE PUBLICATION dbz_publication FOR TABLE t;
-- @launch
-- @refused dbz_publication $slot
