-- Named constraints have IF NOT EXISTS, and the connector is behind.
-- Report: https://github.com/zendesk/maxwell/issues/1913

-- @only mariadb
-- @show key
CREATE TABLE t (id INT, v INT);
-- @start
-- @stop
ALTER IGNORE TABLE t ADD CONSTRAINT p PRIMARY KEY IF NOT EXISTS (id), ADD CONSTRAINT IF NOT EXISTS c CHECK (v > 0);
INSERT INTO t VALUES (1, 1);
ALTER TABLE t ADD w INT;
-- @start
-- @expect c t [id=1] id=1 v=1
