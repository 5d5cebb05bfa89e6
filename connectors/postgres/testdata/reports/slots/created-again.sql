-- A slot that was dropped and created again while the connector was down was used without a word about the gap.
-- Report: https://github.com/ConduitIO/conduit-connector-postgres/issues/146

CREATE TABLE t (id int PRIMARY KEY);
-- @start
-- @stop

SELECT pg_drop_replication_slot('$slot');
INSERT INTO t VALUES (1);
SELECT pg_create_logical_replication_slot('$slot', 'pgoutput');
INSERT INTO t VALUES (2);
-- @launch
-- @refused $slot snapshot
