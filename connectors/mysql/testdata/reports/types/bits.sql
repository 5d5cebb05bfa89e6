-- A BIT(64) has its highest bit set. Events have the lowest byte first.
-- Report: https://github.com/dbtrail/dbtrail/issues/497

CREATE TABLE t (id INT PRIMARY KEY, a BIT(64), b BIT(10), c BIT);
-- @start

INSERT INTO t VALUES (1, X'8000000000000001', 513, 1);
-- @expect c t id=1 a=0x0100000000000080 b=0x0102 c=true
