-- Unusual labels (emoji-set) are read from the server and from the log.
-- Derived from: https://github.com/github/gh-ost/issues/637

-- @since 9.7 the server shows an emoji in a label as a question mark
SET sql_mode = '';
CREATE TABLE s (id INT PRIMARY KEY, v SET('😀', '😁') COLLATE utf8mb4_bin);
-- @start
-- @stop
CREATE TABLE t (id INT PRIMARY KEY, v SET('😀', '😁') COLLATE utf8mb4_bin);
INSERT INTO s VALUES (1, 3);
INSERT INTO t VALUES (1, 3);
ALTER TABLE t ADD w INT;
-- @start
-- @expect c s id=1 v='😀,😁'
-- @expect c t id=1 v='😀,😁'
