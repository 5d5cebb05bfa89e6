-- A key uses the highest bit of a BIGINT UNSIGNED.
-- Report: https://github.com/dbtrail/dbtrail/issues/490

-- @show key
-- @config bigint.unsigned.handling.mode=precise
CREATE TABLE t (id BIGINT UNSIGNED PRIMARY KEY);
-- @start

INSERT INTO t VALUES (18446744073709551615);
-- @expect c t [id=18446744073709551615] id=18446744073709551615
