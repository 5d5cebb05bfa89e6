-- Server and session are in other time zones than UTC. That moves a TIMESTAMP, but not a DATETIME.
-- Report: https://github.com/datazip-inc/olake/issues/811

-- @global time_zone='-05:00'
SET time_zone = '+08:00';
CREATE TABLE t (id INT PRIMARY KEY, ts TIMESTAMP NULL, dt DATETIME);
-- @start

INSERT INTO t VALUES (1, '2026-01-30 12:00:00', '2026-01-30 12:00:00');
-- @expect c t id=1 ts='2026-01-30T04:00:00Z' dt=2026-01-30T12:00:00
