-- Defaults are expressions with nested quotes. The connector is behind.
-- Report: https://github.com/zendesk/maxwell/issues/1484

-- @slow it takes over a second under load
-- @start
-- @stop
CREATE TABLE t (id INT PRIMARY KEY, c VARCHAR(255) NOT NULL DEFAULT ('a b'), j JSON NOT NULL DEFAULT (JSON_QUOTE("{'a':'b'}")), UNIQUE cpu (c(255), id));
INSERT INTO t (id) VALUES (1);
ALTER TABLE t ADD later INT;
-- @start
-- @expect c t id=1 c='a b' ...
