CREATE TABLE "t" ("id" NUMBER(19,0) NOT NULL,
	"name" VARCHAR2(4000) NOT NULL,
	"flag" NUMBER(1,0),
	"i8" NUMBER(3,0),
	"i16" NUMBER(5,0),
	"i32" NUMBER(10,0),
	"i64" NUMBER(19,0),
	"f32" BINARY_FLOAT,
	"f64" BINARY_DOUBLE,
	"f64_small" BINARY_DOUBLE,
	"str" VARCHAR2(4000),
	"str_odd" VARCHAR2(4000),
	"str_default" VARCHAR2(4000) DEFAULT 'other',
	"bin" BLOB,
	"dec_small" NUMBER,
	"dec_whole" NUMBER,
	"dec_large" NUMBER,
	"dec_variable" NUMBER,
	"connect_date" DATE,
	"connect_time" VARCHAR2(32),
	"connect_timestamp" TIMESTAMP,
	"day" DATE,
	"time_ms" VARCHAR2(32),
	"time_us" VARCHAR2(32),
	"time_ns" VARCHAR2(32),
	"stamp_ms" TIMESTAMP,
	"stamp_us" TIMESTAMP,
	"stamp_ns" TIMESTAMP,
	"zoned_stamp" TIMESTAMP WITH TIME ZONE,
	"zoned_time" VARCHAR2(32),
	"duration" NUMBER(19,0),
	"yr" NUMBER(10,0),
	"doc" CLOB,
	"markup" CLOB,
	"uid" VARCHAR2(36),
	"choice" VARCHAR2(4000),
	"choices" VARCHAR2(4000),
	"bits8" BLOB,
	"bits12" BLOB,
	"ints" CLOB,
	"strs" CLOB,
	"floats" CLOB,
	"pairs" CLOB,
	"spot" BLOB,
	"area" BLOB,
	"nested" CLOB,
	"blobs" CLOB,
	"days" CLOB,
	"iso_date" DATE,
	"iso_time" VARCHAR2(32),
	"iso_stamp" TIMESTAMP,
	PRIMARY KEY ("id",
	"name"))

ALTER TABLE "t" ADD "n" NUMBER(19,0)

ALTER TABLE "t" ADD "s" VARCHAR2(4000) DEFAULT 'it''s \' NOT NULL

INSERT INTO "t" ("id", "name", "flag", "at") VALUES (:1, :2, :3, TO_TIMESTAMP(:4, 'YYYY-MM-DD HH24:MI:SS.FF'))

MERGE INTO "t" t USING (SELECT :1 AS "id", :2 AS "name", :3 AS "flag", TO_TIMESTAMP(:4, 'YYYY-MM-DD HH24:MI:SS.FF') AS "at" FROM dual) v ON (t."id" = v."id" AND t."name" = v."name") WHEN MATCHED THEN UPDATE SET t."flag" = v."flag", t."at" = v."at" WHEN NOT MATCHED THEN INSERT ("id", "name", "flag", "at") VALUES (v."id", v."name", v."flag", v."at")

MERGE INTO "t" t USING (SELECT :1 AS "id", :2 AS "name" FROM dual) v ON (t."id" = v."id" AND t."name" = v."name") WHEN NOT MATCHED THEN INSERT ("id", "name") VALUES (v."id", v."name")

UPDATE "t" SET "flag" = :1, "at" = TO_TIMESTAMP(:2, 'YYYY-MM-DD HH24:MI:SS.FF') WHERE "id" = :3 AND "name" = :4

UPDATE "t" SET "id" = "id" WHERE "id" = :1 AND "name" = :2

DELETE FROM "t" WHERE "id" = :1 AND "name" = :2

DELETE FROM "t"

SAVEPOINT penstock

ROLLBACK TO SAVEPOINT penstock

DELETE FROM "t" WHERE connector = :1 AND topic = :2 AND topic_partition = :3
