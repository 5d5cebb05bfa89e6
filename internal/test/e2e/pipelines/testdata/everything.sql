-- One of each kind of object in PostgreSQL, beside the tables of libraryInPostgres. THIS_DB stands for the name of the database.
CREATE SCHEMA empty;
CREATE SCHEMA "Odd; one" AUTHORIZATION THIS_DB_owner;
CREATE EXTENSION unaccent;
CREATE EXTENSION postgres_fdw;
CREATE TYPE unused AS ENUM ('a');
CREATE TYPE floats AS RANGE (subtype = float8, subtype_diff = float8mi);
CREATE COLLATION natural_order (provider = icu, locale = 'und-u-kn-true');
CREATE TEXT SEARCH CONFIGURATION plain (COPY = simple);
CREATE SEQUENCE invoice_no;

CREATE FUNCTION fold(t text) RETURNS text IMMUTABLE LANGUAGE sql AS 'SELECT lower(public.unaccent(''public.unaccent'', t))';
CREATE FUNCTION slug(t text) RETURNS text IMMUTABLE SECURITY DEFINER LANGUAGE plpgsql AS $$ BEGIN
--
-- TOC entry 1 (class 1 OID 1)
-- Name: a header from an old dump; Type: FUNCTION; Schema: public; Owner: postgres
--
RETURN public.fold(t); END $$;
CREATE FUNCTION first_rank() RETURNS int LANGUAGE sql AS 'SELECT 1';
CREATE FUNCTION is_short(text) RETURNS boolean IMMUTABLE LANGUAGE sql AS 'SELECT length($1) < 50';
CREATE DOMAIN short AS text DEFAULT 'x' CHECK (is_short(VALUE));
CREATE AGGREGATE joined(text) (sfunc = textcat, stype = text);
CREATE OPERATOR ### (rightarg = text, function = fold);
CREATE CAST (unused AS int) WITH INOUT;

CREATE TABLE page (
	id serial PRIMARY KEY, title short NOT NULL UNIQUE, name text COLLATE natural_order, rank int DEFAULT first_rank(),
	slug text GENERATED ALWAYS AS (slug(title)) STORED, span floats, body oid
) WITH (fillfactor = 70, toast.autovacuum_enabled = false);
CREATE INDEX page_words ON page USING gin (to_tsvector('plain', name));
ALTER TABLE page ALTER name SET STORAGE EXTERNAL, ALTER name SET STATISTICS 7, CLUSTER ON page_pkey, OWNER TO THIS_DB_owner;
ALTER TABLE page ALTER rank SET (n_distinct = 3);
CREATE STATISTICS page_pairs ON title, name FROM page;
CREATE TABLE "Odd; one"."Audit ""log""" ("What; it's" text);
ALTER TABLE "Odd; one"."Audit ""log""" REPLICA IDENTITY FULL;
ALTER TABLE branch REPLICA IDENTITY USING INDEX branch_pkey;
ALTER TABLE loan_2024 SET (fillfactor = 90);
ALTER INDEX loan_2024_book_idx RENAME TO old_loans;
CREATE TYPE mood AS ENUM ('good');
CREATE TABLE votes (id serial PRIMARY KEY, mood mood);

CREATE FUNCTION audit() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN INSERT INTO "Odd; one"."Audit ""log""" VALUES (TG_OP); RETURN NEW; END $$;
CREATE TRIGGER audit AFTER INSERT ON page FOR EACH ROW EXECUTE FUNCTION audit();
ALTER TABLE page ENABLE ALWAYS TRIGGER audit;
CREATE TRIGGER audit AFTER DELETE ON loan FOR EACH ROW EXECUTE FUNCTION audit();
CREATE CONSTRAINT TRIGGER late AFTER DELETE ON book DEFERRABLE FOR EACH ROW EXECUTE FUNCTION audit();
CREATE RULE keep AS ON DELETE TO page DO INSTEAD NOTHING;
CREATE PROCEDURE tidy() LANGUAGE sql AS 'DELETE FROM page';
CREATE FUNCTION pages() RETURNS SETOF page LANGUAGE sql AS 'SELECT * FROM page';
CREATE FUNCTION on_ddl() RETURNS event_trigger LANGUAGE plpgsql AS 'BEGIN END';
CREATE EVENT TRIGGER on_ddl ON ddl_command_end EXECUTE FUNCTION on_ddl();

CREATE VIEW titles WITH (security_barrier) AS SELECT id, title FROM page;
ALTER VIEW titles ALTER title SET DEFAULT 'none';
CREATE TRIGGER instead INSTEAD OF UPDATE ON titles FOR EACH ROW EXECUTE FUNCTION audit();
CREATE VIEW loans_of AS SELECT b.id, b.title, count(*) FROM book b JOIN loan ON loan.book = b.id GROUP BY b.id;
CREATE MATERIALIZED VIEW totals AS SELECT count(*) AS pages FROM titles;
CREATE UNIQUE INDEX one_total ON totals (pages);
CREATE MATERIALIZED VIEW doubled AS SELECT 2 * pages AS pages FROM totals;
CREATE MATERIALIZED VIEW later AS SELECT 1 AS one WITH NO DATA;
CREATE SERVER other FOREIGN DATA WRAPPER postgres_fdw;
CREATE FOREIGN TABLE remote (id int CHECK (id > 0)) SERVER other;
CREATE PUBLICATION feed FOR TABLE book;

ALTER TABLE member ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY;
CREATE POLICY own ON member TO THIS_DB_reader USING (email = current_user);
CREATE POLICY recent ON member AS RESTRICTIVE USING (state = 'new');
GRANT SELECT ON member, titles, invoice_no, page_id_seq TO THIS_DB_reader WITH GRANT OPTION;
GRANT UPDATE ("What; it's") ON "Odd; one"."Audit ""log""" TO THIS_DB_reader;
REVOKE ALL ON PROCEDURE tidy FROM PUBLIC;
ALTER DEFAULT PRIVILEGES IN SCHEMA empty GRANT SELECT ON TABLES TO THIS_DB_reader;
COMMENT ON VIEW titles IS 'it''s
ALTER VIEW titles OWNER TO nobody;';
COMMENT ON TRIGGER audit ON page IS 'é';
COMMENT ON SCHEMA public IS 'ours';
COMMENT ON DATABASE THIS_DB IS 'a \ library';
REVOKE TEMPORARY ON DATABASE THIS_DB FROM PUBLIC;
GRANT CREATE ON DATABASE THIS_DB TO THIS_DB_owner;
ALTER DATABASE THIS_DB SET search_path = public, "Odd; one";
ALTER ROLE THIS_DB_reader IN DATABASE THIS_DB SET work_mem = '5MB';

INSERT INTO page (title, body) VALUES ('Été', lo_from_bytea(9001, 'the contract'));
SELECT lo_create(9002), lo_from_bytea(9003, convert_to(repeat('large', 1000000), 'UTF8'));
SELECT lo_from_bytea(10000 + n, int4send(n)) FROM generate_series(1, 600) n;
ALTER LARGE OBJECT 9001 OWNER TO THIS_DB_owner;
GRANT SELECT ON LARGE OBJECT 9001 TO THIS_DB_reader;
COMMENT ON LARGE OBJECT 9001 IS 'signed';
