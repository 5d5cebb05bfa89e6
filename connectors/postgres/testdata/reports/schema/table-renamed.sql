-- The log has nothing of a rename. Changes before it have the old name, even if the catalog has the new one by now.
-- Derived from: https://github.com/estuary/connectors/issues/2279

-- @show key topic
-- @no-replica a replica can't follow a renamed table
CREATE TABLE a (id int PRIMARY KEY);
-- @start
-- @stop

INSERT INTO a VALUES (1);
ALTER TABLE a RENAME TO b;
INSERT INTO b VALUES (2);
-- @start
-- @expect c a [id=1] [test.public.a] id=1
-- @expect c b [id=2] [test.public.b] id=2
