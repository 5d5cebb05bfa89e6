-- A tstzrange was sent in a form that the server could not read again.
-- Report: https://github.com/PeerDB-io/peerdb/pull/1687

CREATE TABLE t (id int PRIMARY KEY, a tstzrange, b int4range);
-- @start
INSERT INTO t VALUES (1, '[2018-01-01 10:00+02,)', 'empty');
-- @expect c t id=1 a='["2018-01-01 08:00:00+00",)' b='empty'
