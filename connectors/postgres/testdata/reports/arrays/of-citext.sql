-- An array of an extension's type has no fixed oid, and was sent as a string under the schema of an array.
-- Report: https://github.com/estuary/connectors/pull/2166

CREATE SCHEMA extensions;
CREATE EXTENSION citext SCHEMA extensions;
CREATE TABLE t (id int PRIMARY KEY, a extensions.citext, b extensions.citext[]);
-- @start
INSERT INTO t VALUES (1, 'Ann', '{Bob,"C d"}');
-- @expect c t id=1 a='Ann' b=['Bob','C d']
