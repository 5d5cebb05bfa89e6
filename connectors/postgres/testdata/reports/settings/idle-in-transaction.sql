-- idle_in_transaction_session_timeout ended the session that had exported the snapshot.
-- Report: https://github.com/ClickHouse/ClickHouse/pull/107048

CREATE TABLE t (id int PRIMARY KEY);
INSERT INTO t VALUES (1);
ALTER DATABASE $db SET idle_in_transaction_session_timeout = '200ms';
-- @hold-snapshot gate
INSERT INTO t VALUES (2);
SELECT pg_sleep(0.6);
-- @release-snapshot
-- @expect r t id=1
-- @expect c t id=2
