-- An enum without labels, anywhere in the database, kept the connector from starting.
-- Report: https://github.com/airbytehq/airbyte/pull/85301

CREATE TYPE nothing AS ENUM ();
CREATE TABLE t (id int PRIMARY KEY, v nothing);
-- @start
INSERT INTO t VALUES (1, NULL);
-- @expect c t id=1 v=null
