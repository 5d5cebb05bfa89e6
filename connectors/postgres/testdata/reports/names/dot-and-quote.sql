-- Names with dots, stars or double quotes were not escaped in the list of tables.
-- Report: https://github.com/supabase/walrus/pull/21

CREATE TABLE "a.b""c*" (id int PRIMARY KEY);
INSERT INTO "a.b""c*" VALUES (1);
-- @start
DELETE FROM "a.b""c*";
-- @expect r a.b"c* id=1
-- @expect d a.b"c* id=1
