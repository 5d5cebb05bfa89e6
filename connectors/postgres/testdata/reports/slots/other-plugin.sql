-- A slot that exists, but can't be used, gave only the server's error at the start.
-- Derived from: https://github.com/estuary/connectors/pull/1679

CREATE TABLE t (id int PRIMARY KEY);
SELECT pg_create_logical_replication_slot('$slot', 'test_decoding');
-- @invalid test_decoding pg_drop_replication_slot
-- @launch
-- @refused test_decoding pg_drop_replication_slot
