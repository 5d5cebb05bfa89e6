-- Two columns differ for the server, but not under Unicode folding.
-- Manual: identifiers

-- @except 11.8 these are the same name
CREATE TABLE t (id INT PRIMARY KEY, `µ` INT, `μ` INT);
-- @start

INSERT INTO t VALUES (1, 2, 3);
-- @expect c t id=1 µ=2 μ=3
