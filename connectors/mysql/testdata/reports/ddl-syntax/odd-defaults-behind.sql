-- Defaults have rare forms, and the connector is behind.
-- Manual: literals

-- @start

-- @stop
CREATE TABLE t (id INT PRIMARY KEY, d DATE DEFAULT 20200101, f FLOAT DEFAULT -.5e1, c VARCHAR(10.5) DEFAULT N'a' 'b');
INSERT INTO t (id) VALUES (1);
CREATE INDEX i ON t (d);
-- @start

-- @expect c t id=1 d=2020-01-01 f=-5 c='ab'
