-- The rollback to a savepoint, in a transaction above logical_decoding_work_mem, discarded its committed rows too.
-- Report: https://github.com/Trendyol/go-pq-cdc/pull/166

ALTER DATABASE $db SET logical_decoding_work_mem = '64kB';
CREATE TABLE t (id int PRIMARY KEY);
-- @start
BEGIN;
INSERT INTO t SELECT generate_series(1, 700);
SAVEPOINT s;
INSERT INTO t SELECT generate_series(1001, 1700);
ROLLBACK TO s;
INSERT INTO t VALUES (701);
COMMIT;
-- @expect 701 times c t id=$i
