-- Unlogged tables could be chosen for capture, although the log has nothing of them.
-- Report: https://github.com/PeerDB-io/peerdb/pull/4772

-- @config event.processing.failure.handling.mode=warn
CREATE TABLE t (id int PRIMARY KEY);
CREATE UNLOGGED TABLE cache (id int PRIMARY KEY);
-- @invalid public.cache unlogged
-- @start
INSERT INTO t VALUES (1);
-- @expect c t id=1
