-- Of the escapes in the text of COPY, only the one for NULL was understood.
-- Report: https://github.com/gmr/pgdumplib/issues/7

CREATE TABLE t (id int PRIMARY KEY, v text);
INSERT INTO t VALUES (1, '\N'), (2, E'a\tb\r\n\b\f\x0b'), (3, '\.'), (4, ''), (5, NULL);
-- @start
-- @expect r t id=1 v='\\N'
-- @expect r t id=2 v='a\tb\r\n\b\f\v'
-- @expect r t id=3 v='\\.'
-- @expect r t id=4 v=''
-- @expect r t id=5 v=null
