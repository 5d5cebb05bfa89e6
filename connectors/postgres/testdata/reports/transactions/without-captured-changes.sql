-- Transactions without a captured change flooded the consumers with empty pairs of BEGIN and END.
-- Report: https://github.com/eulerto/wal2json/issues/106

-- @config provide.transaction.metadata=true
-- @config table.include.list=public.t
CREATE TABLE t (id int PRIMARY KEY);
CREATE TABLE other (id int PRIMARY KEY);
CREATE PUBLICATION dbz_publication FOR ALL TABLES;
-- @start
-- @repeat 3 INSERT INTO other VALUES ($i)
INSERT INTO t VALUES (1);
-- @expect c t id=1
-- @topic test.transaction 2
