-- A virtual JSON column has another length in the before image than in the after image.
-- Report: https://github.com/pingcap/tidb/issues/8761

-- @except 11.8 generated columns are not in row images
CREATE TABLE t (id INT PRIMARY KEY, doc VARCHAR(20), j JSON AS (doc) VIRTUAL);
-- @start

INSERT INTO t (id, doc) VALUES (1, '{}');
UPDATE t SET doc = '[12]';
UPDATE t SET doc = '[]';
DELETE FROM t;
-- @expect c t id=1 doc='{}' j='{}'
-- @expect u t id=1 doc='[12]' j='[12]'
-- @expect u t id=1 doc='[]' j='[]'
-- @expect d t id=1 doc='[]' j='[]'
