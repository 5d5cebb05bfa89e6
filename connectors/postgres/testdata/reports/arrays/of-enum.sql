-- An array of an enum with capitals in its name was passed on as one string.
-- Report: https://github.com/xataio/pgstream/issues/689

CREATE TYPE "Mood" AS ENUM ('OK', 'so so');
CREATE TABLE t (id int PRIMARY KEY, v "Mood"[] DEFAULT ARRAY[]::"Mood"[]);
-- @start
INSERT INTO t VALUES (1, '{OK,"so so"}'), (2, DEFAULT);
-- @expect c t id=1 v=['OK','so so']
-- @expect c t id=2 v=[]
