-- A table with an apostrophe in its name broke the options of the stream.
-- Report: https://github.com/eulerto/wal2json/issues/267

ALTER DATABASE $db SET standard_conforming_strings = off;
CREATE TABLE "emp'loy\ee" (id int PRIMARY KEY);
-- @start
INSERT INTO "emp'loy\ee" VALUES (1);
-- @expect c emp'loy\ee id=1
