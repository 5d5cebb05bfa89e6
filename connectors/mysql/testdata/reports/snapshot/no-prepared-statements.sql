-- Applications have used up the prepared statements.
-- Manual: max_prepared_stmt_count

CREATE TABLE t (id INT PRIMARY KEY, v INT);
INSERT INTO t VALUES (1, 1);
-- @global max_prepared_stmt_count=0
-- @start

-- @refused max_prepared_stmt_count
