-- A BINARY key ends with a zero byte. A delete must have the same key as the snapshot's row.
-- Report: https://github.com/github/gh-ost/pull/915

-- @show key
CREATE TABLE t (id BINARY(2) PRIMARY KEY);
INSERT INTO t VALUES (X'0100');
-- @start

DELETE FROM t;
-- @expect r t [id=0x0100] id=0x0100
-- @expect d t [id=0x0100] id=0x0100
