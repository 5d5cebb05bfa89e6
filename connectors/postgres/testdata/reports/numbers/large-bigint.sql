-- A bigint above 2^53 lost its last digits.
-- Report: https://github.com/supabase/supabase-js/issues/1270

-- @show key
CREATE TABLE t (id bigint PRIMARY KEY);
-- @start
INSERT INTO t VALUES (9007199254740993), (-9223372036854775808);
-- @expect c t [id=9007199254740993] id=9007199254740993
-- @expect c t [id=-9223372036854775808] id=-9223372036854775808
