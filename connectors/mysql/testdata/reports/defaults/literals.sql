-- Defaults are literals of other types than their columns.
-- Derived from: https://github.com/apache/flink-cdc/pull/1522

-- @start

CREATE TABLE t (id INT PRIMARY KEY, a INT DEFAULT 1.6, b INT DEFAULT 0x10, c DATE DEFAULT 20200102, d CHAR(2) DEFAULT 'a' 'b');
INSERT INTO t (id) VALUES (1);
-- @expect c t id=1 a=2 b=16 c=2020-01-02 d='ab'
