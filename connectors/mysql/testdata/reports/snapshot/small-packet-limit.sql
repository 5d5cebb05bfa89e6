-- A value is larger than the present packet limit.
-- Manual: max_allowed_packet

CREATE TABLE t (id INT PRIMARY KEY, v LONGTEXT CHARSET latin1);
INSERT INTO t VALUES (1, REPEAT('é', 100000));
-- @global max_allowed_packet=16384
-- @start

-- @expect r t id=1 v='éé...
