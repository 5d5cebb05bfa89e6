-- A connector was accepted although the server had no free slot.
-- Report: https://github.com/risingwavelabs/risingwave/pull/10684

-- @own-server max_replication_slots=1
CREATE TABLE t (id int PRIMARY KEY);
SELECT pg_create_physical_replication_slot('taken');
-- @invalid max_replication_slots
