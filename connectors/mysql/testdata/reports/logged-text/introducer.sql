-- A latin1 session creates a table with a UTF-8 default behind an introducer.
-- Derived from: https://github.com/zendesk/maxwell/issues/995

-- @start
SET NAMES latin1;
CREATE TABLE t (id INT PRIMARY KEY, v VARCHAR(5) CHARSET utf8mb4 DEFAULT _utf8mb4'é');
INSERT INTO t (id) VALUES (1);
-- @expect c t id=1 v='é'
