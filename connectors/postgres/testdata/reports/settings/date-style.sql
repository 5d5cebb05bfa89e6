-- The database's DateStyle changed the text of dates in the stream.
-- Report: https://github.com/electric-sql/archived-electric-next/issues/175

ALTER DATABASE $db SET DateStyle = 'German, DMY';
ALTER DATABASE $db SET TimeZone = 'Asia/Kathmandu';
CREATE TABLE t (id int PRIMARY KEY, a date, b timestamptz);
-- @start
INSERT INTO t VALUES (1, '2024-11-07', '1900-01-02 03:04:05+00');
-- @expect c t id=1 a=2024-11-07 b='1900-01-02T03:04:05.000000Z'
