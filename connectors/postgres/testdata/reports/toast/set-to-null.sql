-- A consumer could not tell a large value that was left alone from one that was set to NULL.
-- Report: https://github.com/debezium/postgres-decoderbufs/pull/19

CREATE TABLE t (id int PRIMARY KEY, a bytea, b text);
ALTER TABLE t ALTER a SET STORAGE EXTERNAL, ALTER b SET STORAGE EXTERNAL;
INSERT INTO t VALUES (1, repeat('x', 9000)::bytea, repeat('x', 9000));
-- @config unavailable.value.placeholder=hex:2a2a
-- @no-replica it knows only the default placeholder
-- @start
UPDATE t SET b = NULL;
-- @expect r t id=1 ...
-- @expect u t id=1 a=0x2a2a b=null
