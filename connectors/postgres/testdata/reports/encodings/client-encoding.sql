-- Text was damaged unless the default client_encoding of the database was UTF-8.
-- Report: https://github.com/airbytehq/airbyte/pull/377

ALTER DATABASE $db SET client_encoding = LATIN1;
CREATE TABLE t (id int PRIMARY KEY, v text);
-- @start
INSERT INTO t VALUES (1, 'é 日本 🙂');
-- @expect c t id=1 v='é 日本 🙂'
