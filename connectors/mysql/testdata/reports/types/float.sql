-- The text of a FLOAT has only six digits, but the log has all its bits.
-- Derived from: https://github.com/drasi-project/drasi-core/issues/676

CREATE TABLE t (id INT PRIMARY KEY, a FLOAT, b DOUBLE);
-- @start

INSERT INTO t VALUES (1, 1.1234567, 0.30000000000000004);
-- @expect c t id=1 a=1.1234567 b=0.30000000000000004
