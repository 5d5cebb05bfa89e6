-- An array whose first index is not 1 has its bounds in its text, and was sent as a string.
-- Report: https://github.com/drasi-project/drasi-core/pull/694

-- @config event.converting.failure.handling.mode=warn
CREATE TABLE t (id int PRIMARY KEY, a int[], b text[]);
-- @start
INSERT INTO t VALUES (1, '[3:5]={1,2,3}', ARRAY['NULL', NULL, 'a,b', '{', '']);
-- @expect c t id=1 a=[1,2,3] b=['NULL',null,'a,b','{','']
