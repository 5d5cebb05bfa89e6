-- Two columns change places without the log, first while the connector is behind, and then while it runs.
-- Manual: sql_log_bin

CREATE TABLE t (id INT PRIMARY KEY, a INT, b INT);
-- @start

-- @stop
INSERT INTO t (id, a, b) VALUES (1, 10, 20);
DO SLEEP(1.1);
SET sql_log_bin = 0;
ALTER TABLE t MODIFY b INT AFTER id, ALGORITHM = COPY;
SET sql_log_bin = 1;
INSERT INTO t (id, a, b) VALUES (2, 10, 20);
-- @start
-- @expect c t id=1 a=10 b=20
-- @expect c t id=2 b=20 a=10
-- @warning another definition shop.t

SET sql_log_bin = 0;
ALTER TABLE t MODIFY a INT AFTER id;
SET sql_log_bin = 1;
INSERT INTO t (id, a, b) VALUES (3, 10, 20);
-- @expect c t id=3 a=10 b=20
