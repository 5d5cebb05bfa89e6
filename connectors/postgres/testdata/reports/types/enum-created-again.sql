-- An enum that was dropped and created again had an oid that the connector did not know.
-- Report: https://github.com/risingwavelabs/risingwave/issues/16880

-- @no-replica the column is dropped
CREATE TYPE mood AS ENUM ('sad');
CREATE TABLE t (id int PRIMARY KEY, v mood);
-- @start
-- @stop

INSERT INTO t VALUES (1, 'sad');
DROP TYPE mood CASCADE;
CREATE TYPE mood AS ENUM ('glad');
ALTER TABLE t ADD v mood;
INSERT INTO t VALUES (2, 'glad');
-- @start
-- @expect c t id=1 v='sad'
-- @expect c t id=2 v='glad'
