-- A byte that is not UTF-8, in a database with the encoding SQL_ASCII, failed the copy of its table.
-- Report: https://github.com/dimitri/pgcopydb/issues/874

-- @config event.converting.failure.handling.mode=warn
-- @database ENCODING 'SQL_ASCII' LOCALE 'C'
CREATE TABLE t (id int PRIMARY KEY, v text);
INSERT INTO t VALUES (1, 'a' || chr(255));
-- @start
INSERT INTO t VALUES (2, 'b' || chr(255));
-- @expect r t id=1 v='a�'
-- @expect c t id=2 v='b�'
