-- Another installation had read from the slot meanwhile, so the slot was ahead of the offset.
-- Report: https://github.com/sequinstream/sequin/issues/1843

CREATE TABLE t (id int PRIMARY KEY);
-- @start
-- @stop

INSERT INTO t VALUES (1);
SELECT pg_replication_slot_advance('$slot', pg_current_wal_lsn());
-- @launch
-- @refused $slot

-- @no-replica a change is skipped on purpose
-- @config offset.mismatch.strategy=trust_slot
-- @start
INSERT INTO t VALUES (2);
-- @expect c t id=2
