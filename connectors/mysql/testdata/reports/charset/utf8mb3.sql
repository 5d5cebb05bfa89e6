-- Newer servers call utf8 by the name utf8mb3.
-- Report: https://github.com/zendesk/maxwell/issues/1916

CREATE TABLE t (id INT PRIMARY KEY, v VARCHAR(9) CHARSET utf8);
-- @start

ALTER TABLE t ADD w TEXT CHARACTER SET utf8mb3 COLLATE utf8mb3_bin;
INSERT INTO t VALUES (1, 'é', '€');
-- @expect c t id=1 v='é' w='€'
