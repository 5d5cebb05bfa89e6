SELECT NULL, owner, object_name, object_type FROM all_objects
WHERE object_type IN ('TABLE', 'VIEW') AND oracle_maintained = 'N' AND object_name NOT LIKE 'BIN$%';

SELECT SYS_EXTRACT_UTC(SYSTIMESTAMP) FROM dual;

SELECT * FROM "shop"."odd ""name]" t WHERE 1 = 0;

SELECT t.*, t."id" AS penstock_0 FROM "shop"."odd ""name]" t WHERE t."id" IS NOT NULL ORDER BY t."id";

SELECT t.*, t."id" AS penstock_0 FROM "shop"."odd ""name]" t WHERE t."id" > 7 AND t."id" <= 9 ORDER BY t."id";

SELECT MAX(t."id") FROM "shop"."odd ""name]" t WHERE t."id" > 7;

SELECT COUNT(DISTINCT t."id") FROM "shop"."odd ""name]" t WHERE t."id" > 7 AND t."id" <= 9;

SELECT MAX(t."id") FROM "shop"."odd ""name]" t;

SELECT t.*, t."changed" AS penstock_0 FROM "shop"."odd ""name]" t WHERE t."changed" < TIMESTAMP '2020-01-03 00:00:00' ORDER BY t."changed";

SELECT t.*, t."changed" AS penstock_0 FROM "shop"."odd ""name]" t WHERE t."changed" > TIMESTAMP '2020-01-02 03:04:05.833333333' AND t."changed" < TIMESTAMP '2020-01-03 00:00:00' ORDER BY t."changed";

SELECT t.*, COALESCE(t."changed", t."created") AS penstock_0, t."id" AS penstock_1 FROM (SELECT * FROM a WHERE b = 1
) t WHERE t."id" IS NOT NULL AND COALESCE(t."changed", t."created") >= TIMESTAMP '2020-01-02 03:04:05.833333333 +00:00' AND (COALESCE(t."changed", t."created") > TIMESTAMP '2020-01-02 03:04:05.833333333 +00:00' OR t."id" > 7) AND COALESCE(t."changed", t."created") < TIMESTAMP '2020-01-03 00:00:00 +00:00' ORDER BY COALESCE(t."changed", t."created"), t."id";
