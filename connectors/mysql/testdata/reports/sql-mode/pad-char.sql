-- The server pads CHAR values in queries, but not in the log.
-- Manual: the SQL mode PAD_CHAR_TO_FULL_LENGTH

-- @global sql_mode=PAD_CHAR_TO_FULL_LENGTH
CREATE TABLE t (id INT PRIMARY KEY, v CHAR(5));
-- @start

INSERT INTO t VALUES (1, 'a');
-- @expect c t id=1 v='a'
