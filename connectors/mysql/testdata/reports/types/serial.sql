-- SERIAL implies a unique key that can't be null, which becomes the key of events.
-- Report: https://github.com/zendesk/maxwell/issues/371

-- @show key
-- @start

CREATE TABLE t (id SERIAL, v INT);
INSERT INTO t VALUES (1, 1);
-- @expect c t [id=1] id=1 v=1
