-- A table that ALTER TABLE has rewritten looks empty to an older snapshot.
-- Derived from: https://github.com/greenplum-db/gpdb/issues/10216

CREATE TABLE t (id int PRIMARY KEY, v int);
INSERT INTO t VALUES (1, 1), (2, 2);
-- @hold-snapshot gate
ALTER TABLE t ALTER v TYPE bigint;
-- @release-snapshot
-- @expect 2 times r t id=$i v=$i
