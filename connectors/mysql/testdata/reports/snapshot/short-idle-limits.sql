-- The server closes idle sessions after a second.
-- Derived from: https://github.com/zendesk/maxwell/issues/943

CREATE TABLE t (id INT PRIMARY KEY, v INT);
SET wait_timeout = 100;
-- @global wait_timeout=1
-- @start

DO SLEEP(1.5);
INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 v=1
