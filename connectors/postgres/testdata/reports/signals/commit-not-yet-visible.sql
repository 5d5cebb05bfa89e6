-- While a commit waits for a synchronous standby, the stream has its change, and a chunk still reads the old row.
-- Derived from: https://github.com/dbtrail/dbtrail/issues/771

-- @own-server synchronous_standby_names=absent synchronous_commit=local
-- @config snapshot.mode=no_data
-- @allow-repeats the change comes before the row
CREATE EXTENSION dblink;
CREATE TABLE t (id int PRIMARY KEY, v int);
INSERT INTO t VALUES (1, 1);
-- @start

SELECT dblink_connect('writer', format('host=127.0.0.1 port=%s user=postgres password=secret dbname=$db', inet_server_port()));
SELECT dblink_send_query('writer', 'SET synchronous_commit = on; UPDATE t SET v = 2');
-- @expect u t id=1 v=2
-- @signal execute-snapshot {"data-collections": ["public.t"]}
SELECT pg_sleep(1);
SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE wait_event = 'SyncRep';
-- @expect r t id=1 v=2
