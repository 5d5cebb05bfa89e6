CREATE TABLE "t" ("id" BIGINT NOT NULL,
	"name" TEXT NOT NULL,
	"flag" BOOLEAN,
	"i8" SMALLINT,
	"i16" SMALLINT,
	"i32" INT,
	"i64" BIGINT,
	"f32" REAL,
	"f64" DOUBLE PRECISION,
	"f64_small" DOUBLE PRECISION,
	"str" TEXT,
	"str_odd" TEXT,
	"str_default" TEXT DEFAULT 'other',
	"bin" BYTEA,
	"dec_small" DECIMAL,
	"dec_whole" DECIMAL,
	"dec_large" DECIMAL,
	"dec_variable" DECIMAL,
	"connect_date" DATE,
	"connect_time" TIME,
	"connect_timestamp" TIMESTAMP,
	"day" DATE,
	"time_ms" TIME,
	"time_us" TIME,
	"time_ns" TIME,
	"stamp_ms" TIMESTAMP,
	"stamp_us" TIMESTAMP,
	"stamp_ns" TIMESTAMP,
	"zoned_stamp" TIMESTAMPTZ,
	"zoned_time" TIMETZ,
	"duration" INTERVAL,
	"yr" INT,
	"doc" JSON,
	"markup" XML,
	"uid" UUID,
	"choice" TEXT,
	"choices" TEXT,
	"bits8" BIT(8),
	"bits12" BIT(12),
	"ints" INT[],
	"strs" TEXT[],
	"floats" DOUBLE PRECISION[],
	"pairs" JSONB,
	"spot" POINT,
	"area" BYTEA,
	"nested" JSONB,
	"blobs" BYTEA[],
	"days" DATE[],
	"iso_date" DATE,
	"iso_time" TIME,
	"iso_stamp" TIMESTAMP,
	PRIMARY KEY ("id",
	"name")); DO E'DECLARE who regrole; BEGIN
FOR who IN SELECT DISTINCT grantee FROM pg_class,
	aclexplode(relacl)
	WHERE oid = E''"t"''::regclass AND pg_has_role(relowner,
	''USAGE'') AND grantee <> relowner
		AND grantee IN (to_regrole(''anon''),
	to_regrole(''authenticated''))
LOOP EXECUTE format(''REVOKE ALL ON %s FROM %s'',
	E''"t"''::regclass,
	who); END LOOP; END'

ALTER TABLE "t" ADD "n" BIGINT

ALTER TABLE "t" ADD "s" TEXT DEFAULT E'it''s \\' NOT NULL

INSERT INTO "t" ("id", "name", "flag", "at") SELECT v.c1::BIGINT, v.c2::TEXT, v.c3::BOOLEAN, v.c4::TIMESTAMP FROM (SELECT unnest($1) AS c1, unnest($2) AS c2, unnest($3) AS c3, unnest($4) AS c4) AS v

INSERT INTO "t" ("id", "name", "flag", "at") SELECT v.c1::BIGINT, v.c2::TEXT, v.c3::BOOLEAN, v.c4::TIMESTAMP FROM (SELECT unnest($1) AS c1, unnest($2) AS c2, unnest($3) AS c3, unnest($4) AS c4) AS v ON CONFLICT ("id", "name") DO UPDATE SET "flag" = excluded."flag", "at" = excluded."at"

INSERT INTO "t" ("id", "name") SELECT v.c1::BIGINT, v.c2::TEXT FROM (SELECT unnest($1) AS c1, unnest($2) AS c2) AS v ON CONFLICT ("id", "name") DO NOTHING

UPDATE "t" AS t SET "flag" = v.c3::BOOLEAN, "at" = v.c4::TIMESTAMP FROM (SELECT unnest($1) AS c1, unnest($2) AS c2, unnest($3) AS c3, unnest($4) AS c4) AS v WHERE t."id" = v.c1::BIGINT AND t."name" = v.c2::TEXT

UPDATE "t" AS t SET "id" = t."id" FROM (SELECT unnest($1) AS c1, unnest($2) AS c2) AS v WHERE t."id" = v.c1::BIGINT AND t."name" = v.c2::TEXT

DELETE FROM "t" AS t USING (SELECT unnest($1) AS c1, unnest($2) AS c2) AS v WHERE t."id" = v.c1::BIGINT AND t."name" = v.c2::TEXT

TRUNCATE "t"

SAVEPOINT penstock

ROLLBACK TO SAVEPOINT penstock

DELETE FROM "t" WHERE connector = $1 AND topic = $2 AND topic_partition = $3
