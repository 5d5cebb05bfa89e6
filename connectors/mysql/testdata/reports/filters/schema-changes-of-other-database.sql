-- Schema changes of a database that is not captured are not published.
-- Report: https://github.com/zendesk/maxwell/issues/575

-- @config include.schema.changes=true
-- @config schema.history.internal.store.only.captured.databases.ddl=true
CREATE DATABASE other;
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start
-- @expect anything

CREATE TABLE other.u (id INT);
ALTER TABLE t ADD w INT;
-- @expect ddl ALTER TABLE t ADD w INT
