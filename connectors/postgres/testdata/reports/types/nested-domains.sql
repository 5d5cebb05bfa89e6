-- A domain over another domain lost the length and the scale of its base type.
-- Report: https://github.com/debezium/debezium/pull/1079

CREATE DOMAIN amount AS numeric(8, 3);
CREATE DOMAIN price AS amount CHECK (VALUE > 0);
CREATE TYPE mood AS ENUM ('sad');
CREATE DOMAIN feeling AS mood;
CREATE TABLE t (id int PRIMARY KEY, a price, b feeling);
-- @start
INSERT INTO t VALUES (1, 1.5, 'sad');
-- @expect c t id=1 a=1.500 b='sad'
