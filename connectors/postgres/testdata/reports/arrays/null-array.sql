-- An array column that is NULL failed the stream.
-- Report: https://github.com/airbytehq/airbyte/pull/21003

CREATE TABLE t (id int PRIMARY KEY, a int[], b text[]);
-- @start
INSERT INTO t VALUES (1, NULL, '{}'), (2, '{}', NULL);
-- @expect c t id=1 a=null b=[]
-- @expect c t id=2 a=[] b=null
