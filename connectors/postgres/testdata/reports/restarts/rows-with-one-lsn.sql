-- The rows of a COPY share their LSN, and after a restart between them the rest was skipped.
-- Report: https://github.com/debezium/debezium/pull/7531

CREATE TABLE t (id int PRIMARY KEY);
-- @start
COPY t FROM PROGRAM 'seq 20000';
-- @expect 20000 times c t id=$i
-- @replay
