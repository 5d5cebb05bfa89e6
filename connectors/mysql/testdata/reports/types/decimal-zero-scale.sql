-- Zeros and ZEROFILL without digits on one side.
-- Derived from: https://github.com/vitessio/vitess/issues/11210

-- @config decimal.handling.mode=string
CREATE TABLE t (id INT PRIMARY KEY, a DECIMAL(8,0), b DECIMAL(4,4) ZEROFILL, c DECIMAL(9,0) ZEROFILL);
-- @start

INSERT INTO t VALUES (1, 0, 0.5, 0);
-- @expect c t id=1 a='0' b='0.5000' c='0'
