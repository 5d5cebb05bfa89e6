-- Session, database and columns have collations with ids above 2047.
-- Report: https://github.com/alibaba/canal/pull/5609

-- @only mariadb
-- @global binlog_row_metadata=FULL
-- @config database.include.list=shop,other
-- @start
-- @stop
SET NAMES utf8mb4 COLLATE utf8mb4_uca1400_ai_ci, collation_server = utf16_uca1400_ai_ci;
CREATE DATABASE other;
CREATE TABLE other.t (id INT PRIMARY KEY, a TEXT, b TEXT COLLATE uca1400_as_cs, c TEXT CHARSET utf32 COLLATE uca1400_as_cs);
INSERT INTO other.t VALUES (1, 'é', 'é', 'é');
ALTER TABLE other.t ADD w INT;
-- @start
-- @expect c other.t id=1 a='é' b='é' c='é'
