-- The statement that creates the publication did not quote names with capitals or hyphens.
-- Report: https://github.com/opensearch-project/data-prepper/issues/7077

CREATE SCHEMA "My-App";
CREATE TABLE "My-App"."Order" (id int PRIMARY KEY);
CREATE TABLE "My-App"."order" (id int PRIMARY KEY, v int);
-- @start
INSERT INTO "My-App"."Order" VALUES (1);
INSERT INTO "My-App"."order" VALUES (2, 2);
-- @expect c My-App.Order id=1
-- @expect c My-App.order id=2 v=2
