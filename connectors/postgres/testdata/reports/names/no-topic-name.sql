-- A table with characters that no topic may have crashed the server's plugin.
-- Report: https://github.com/confluentinc/bottledwater-pg/issues/64

-- @show topic
CREATE TABLE "what?time/now" (id int PRIMARY KEY);
-- @start
INSERT INTO "what?time/now" VALUES (1);
-- @expect c what?time/now [test.public.what_time_now] id=1
