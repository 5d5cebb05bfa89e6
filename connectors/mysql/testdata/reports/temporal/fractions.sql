-- Fractions of a second are the same in snapshot and stream.
-- Report: https://github.com/drasi-project/drasi-core/issues/676

CREATE TABLE t (id INT PRIMARY KEY, a DATETIME(1), b DATETIME(5), c TIMESTAMP(3) NULL);
-- @start

INSERT INTO t VALUES (1, '2025-06-15 13:45:30.1', '2025-06-15 13:45:30.00012', '2025-06-15 13:45:30.010');
-- @expect c t id=1 a=2025-06-15T13:45:30.1 b=2025-06-15T13:45:30.00012 c='2025-06-15T13:45:30.010Z'
