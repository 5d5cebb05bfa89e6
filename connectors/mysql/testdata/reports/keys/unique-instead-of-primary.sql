-- A table without a primary key has a unique key that can't be null.
-- Derived from: https://github.com/debezium/debezium/pull/1063

-- @show key
CREATE TABLE t (a INT UNIQUE, b INT NOT NULL UNIQUE);
-- @start

INSERT INTO t VALUES (1, 2);
-- @expect c t [b=2] a=1 b=2
