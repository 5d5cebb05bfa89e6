-- A server without wal_level=logical was accepted, and the failure was only in a log.
-- Report: https://github.com/2ndQuadrant/pglogical/pull/301

-- @own-server wal_level=replica
CREATE TABLE t (id int PRIMARY KEY);
-- @invalid wal_level logical
-- @launch
-- @refused wal_level
