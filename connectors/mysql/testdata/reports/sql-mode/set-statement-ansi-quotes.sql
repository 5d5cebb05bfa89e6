-- An ANSI session clears its mode for one ALTER TABLE.
-- Derived from: https://github.com/zendesk/maxwell/issues/831

-- @only mariadb
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

SET sql_mode = 'ANSI_QUOTES';
SET STATEMENT sql_mode = '' FOR ALTER TABLE "t" CHANGE "v" "w" INT UNSIGNED;
INSERT INTO t VALUES (1, 4000000000);
-- @expect c t id=1 w=4000000000
