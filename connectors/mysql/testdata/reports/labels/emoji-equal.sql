-- Unusual labels (emoji-equal) are read from the server and from the log.
-- Derived from: https://github.com/github/gh-ost/issues/637

-- @since 9.7 the server shows an emoji in a label as a question mark
SET sql_mode = '';
CREATE TABLE s (id INT PRIMARY KEY, v ENUM('😀', '😁') COLLATE utf8mb4_general_ci);
-- @start
-- @stop
CREATE TABLE t (id INT PRIMARY KEY, v ENUM('😀', '😁') COLLATE utf8mb4_general_ci);
INSERT INTO s VALUES (1, 2);
INSERT INTO t VALUES (1, 2);
ALTER TABLE t ADD w INT;
-- @start
-- @expect c s id=1 v='😁'
-- @expect c t id=1 v='😁'
