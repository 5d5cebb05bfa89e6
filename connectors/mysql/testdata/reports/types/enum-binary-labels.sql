-- A binary ENUM has labels outside ASCII.
-- Manual: ENUM

-- @config event.converting.failure.handling.mode=warn
CREATE TABLE t (id INT PRIMARY KEY, e ENUM('é', 'b ', X'FF') CHARSET binary);
-- @start

INSERT INTO t VALUES (1, 1);
INSERT INTO t VALUES (2, 2);
INSERT INTO t VALUES (3, 3);
-- @expect c t id=1 e='é'
-- @expect c t id=2 e='b '
-- @expect c t id=3 ...
