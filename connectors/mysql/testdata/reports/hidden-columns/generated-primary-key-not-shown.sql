-- The server hides a generated primary key from SHOW CREATE TABLE and information_schema, unless a session asks for
-- it.
-- Derived from: https://github.com/Altinity/clickhouse-sink-connector/pull/1401

-- @only mysql
-- @global show_gipk_in_create_table_and_information_schema=OFF
SET sql_generate_invisible_primary_key = ON;
CREATE TABLE t (v INT);
-- @start

INSERT INTO t VALUES (7);
-- @expect c t my_row_id=1 v=7
