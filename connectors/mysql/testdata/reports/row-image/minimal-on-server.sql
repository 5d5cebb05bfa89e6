-- The whole server writes minimal images. Validation says so.
-- Report: https://github.com/zendesk/maxwell/issues/175

-- @global binlog_row_image=MINIMAL
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @invalid binlog_row_image
