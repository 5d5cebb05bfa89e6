-- The server's statement_timeout cancelled each snapshot.
-- Report: https://github.com/MaterializeInc/materialize/issues/16123

CREATE TABLE t (id int PRIMARY KEY);
INSERT INTO t VALUES (1);
-- @config snapshot.select.statement.overrides=public.t
-- @config snapshot.select.statement.overrides.public.t=SELECT id FROM t, pg_sleep(1.5)
ALTER DATABASE $db SET statement_timeout = '1s';
-- @start
-- @expect r t id=1
