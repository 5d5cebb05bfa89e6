-- Writes to another database of the server made the slot retain more and more of the log.
-- Report: https://github.com/readysettech/readyset/issues/263

-- @own-server
CREATE EXTENSION dblink;
CREATE TABLE t (id int PRIMARY KEY);
-- @start
SELECT dblink_exec(format('host=127.0.0.1 port=%s user=postgres password=secret dbname=postgres', inet_server_port()),
    'CREATE TABLE busy AS SELECT generate_series(1, 500000)');
CREATE TEMP TABLE mark AS SELECT pg_current_wal_lsn() AS lsn;
-- @meanwhile CHECKPOINT
-- @await SELECT restart_lsn >= lsn FROM pg_replication_slots, mark
