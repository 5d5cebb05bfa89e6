package pipelines

import (
	"bytes"
	"database/sql"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"math/big"
	"math/rand/v2"
	"net/http"
	"net/url"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo"
	"go.mongodb.org/mongo-driver/v2/mongo/options"

	"github.com/penstockio/penstock/internal/pipeline/originals"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// These tests rebuild each value of a source from a target alone. A client reads the cell, or its member of _originals. A target
// spells a value in its own way, such as bytes in base64 or a time in microseconds, so that text is respelled in some fixed ways
// that add nothing to it. The source's server must read one of those spellings as exactly the value that it has. The exception is
// the float -0, which equals 0, and which MariaDB and SQLite store as that. A target that stores JSON as a document of its own must
// have the same members and the same numbers, but may spell them differently.

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestTheSourcesValuesCanBeRebuiltFromEachTarget(t *testing.T) {
	tier.In(t, tier.Full, tier.Seeds)
	for _, source := range []string{postgres, mariaDB} {
		t.Run(source, func(t *testing.T) { expectRebuiltValues(t, source, postgres, mariaDB, sqlite, iceberg) })
	}
}

func TestTheSourcesValuesCanBeRebuiltFromTheOtherTargets(t *testing.T) {
	tier.In(t, tier.Oracle)
	t.Run("sql from mysql", func(t *testing.T) { expectRebuiltValues(t, mySQL, postgres, mySQL, sqlite) })

	for _, kinds := range [][]string{{mySQL}, {elasticsearch}, {clickHouse}, {mongoDB}, {redis, valkey}, {"meilisearch"}, {delta, hudi}} {
		for _, source := range []string{postgres, mariaDB} {
			t.Run(strings.Join(kinds, "+")+" from "+source, func(t *testing.T) { expectRebuiltValues(t, source, kinds...) })
		}
	}
}

// expectRebuiltValues passes the extreme values of all types through a load and through changes.
func expectRebuiltValues(t *testing.T, source string, kinds ...string) {
	const width = 30
	g := &exactGenerator{Rand: rand.New(rand.NewPCG(testenv.Seed(t), 0)), db: newDatabase(t, source), types: typesOfMySQL}
	if source == postgres {
		g.db.exec(userTypesInPostgres, readsAsFunction)
		g.types = typesOfPostgres()
	}

	types := slices.DeleteFunc(slices.Clone(g.types), func(t exactType) bool {
		return source != postgres && !g.try("CREATE TEMPORARY TABLE probe (c "+t.declared+"); DROP TEMPORARY TABLE probe")
	})
	g.Shuffle(len(types), func(i, j int) { types[i], types[j] = types[j], types[i] })
	for columns := range slices.Chunk(types, width) {
		g.create(columns, []string{", PRIMARY KEY (n)", ""}[len(g.tables)%2])
	}

	var targets []*target
	for _, kind := range kinds {
		targets = append(targets, newEdgeTarget(t, kind))
	}
	p := newPipelineOf(t, g.db.url, g.db.either(mySQL, postgres), targets...)

	g.insert(0)
	p.once()
	g.insert(rowsOfRound)
	g.change()
	p.once()

	r := &rebuilder{exactGenerator: g, read: map[string]string{}}
	for _, table := range g.tables {
		for _, target := range targets {
			r.compare(table, target)
		}
	}
	p.expectVerified()
}

const readsAsFunction = `CREATE FUNCTION read_as(type text, spelling text, OUT form text) LANGUAGE plpgsql AS $$
	BEGIN EXECUTE format('SELECT format(''%%s'', %L::%s)', spelling, type) INTO form; EXCEPTION WHEN OTHERS THEN NULL; END $$`

// rebuilder asks the source what it makes of texts.
type rebuilder struct {
	*exactGenerator
	read map[string]string // the results of readAs
}

// compare fails the test for each type of which the target does not have all values.
func (r *rebuilder) compare(table exactTable, g *target) {
	t, rows := r.db.t, map[string]row{}
	for _, stored := range readAsJSON(t, g, sourceTable{r.db.namespace, table.name, nil}) {
		kept, _ := originals.Parse([]byte(stored["_originals"])) // most rows have none
		for name, text := range kept {
			stored[name] = string(text)
		}
		rows[stored["n"]] = stored
	}

	for i, c := range table.columns {
		name := fmt.Sprint("c", i)
		_, wanted := query(t, r.db.DB, "SELECT n, "+r.exactForm(name, c)+" AS form, "+r.document(name, c, g)+" AS document FROM "+table.name)
		if len(wanted) != len(rows) {
			t.Fatalf("%s has %d of the %d rows of %s", g.kind, len(rows), len(wanted), table.name)
		}

		var lost []string
		for _, want := range wanted {
			form, hasValue := want["form"]
			text, isSet := rows[want["n"]][name]
			isRebuilt := func(spelling string) bool {
				return r.readAs(c, spelling) == "="+form || form == "-0" && spelling == "0"
			}
			if hasValue != isSet || hasValue && !isSameDocument(want["document"], text) && !slices.ContainsFunc(spellingsOf(text), isRebuilt) {
				lost = append(lost, fmt.Sprintf("%.150q as %.150q", form, text))
			}
		}
		if lost = slices.Compact(slices.Sorted(slices.Values(lost))); len(lost) > 0 {
			t.Errorf("%s has %s: %s", g.kind, c.declared, strings.Join(lost, ", "))
		}
	}
}

// jsonTypes includes arrays of numbers, which are JSON if they have several dimensions.
var jsonTypes = regexp.MustCompile(`(?i)^(json|document|(amount|numeric|real|double precision)\[)`)

// document returns an expression for the JSON of a value if the target parses that, and otherwise for null.
func (r *rebuilder) document(name string, t exactType, g *target) string {
	switch parsesJSON := slices.Contains([]string{mongoDB, valkey, mySQL, clickHouse, redis, "meilisearch"}, g.kind); {
	case !parsesJSON || !jsonTypes.MatchString(t.declared):
		return "NULL"
	case r.db.kind == postgres:
		return "to_json(" + name + ")::text"
	}
	return name
}

// isSameDocument reports whether a target's text has the JSON of the source. The text of a string has no quotes.
func isSameDocument(source, text string) bool {
	want, err := parseExactJSON([]byte(source))
	got, _ := parseExactJSON([]byte(text))
	return err == nil && (isSameValue(want, text) || json.Valid([]byte(text)) && isSameValue(want, got))
}

func parseExactJSON(text []byte) (value any, _ error) {
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	err := decoder.Decode(&value)
	return value, err
}

func isSameValue(want, got any) bool {
	if text, isText := got.(string); isText && json.Valid(fromBase64(text)) { // MongoDB has bytes for the JSON that it can't hold
		got, _ = parseExactJSON(fromBase64(text))
	}

	switch want := want.(type) {
	case json.Number:
		number, _ := got.(json.Number)
		a, _ := new(big.Rat).SetString(string(want))
		b, isNumber := new(big.Rat).SetString(string(number))
		return isNumber && a.Cmp(b) == 0
	case []any:
		elements, isArray := got.([]any)
		return isArray && slices.EqualFunc(want, elements, isSameValue)
	case map[string]any:
		members, isObject := got.(map[string]any)
		return isObject && maps.EqualFunc(want, members, isSameValue)
	}
	return want == got
}

// charsetsWithTwoCodes have characters that are the same in Unicode, and are compared as such.
var charsetsWithTwoCodes = regexp.MustCompile("cp932|sjis")

// exactForm returns an expression for all that the source has of a value.
func (r *rebuilder) exactForm(name string, t exactType) string {
	switch {
	case r.db.kind == postgres:
		return "CASE WHEN num_nulls(" + name + ") = 0 THEN format('%s', " + name + ") END"
	case charsetsWithTwoCodes.MatchString(t.declared):
		return "HEX(CONVERT(" + name + " USING utf8mb4))"
	}
	return r.formOf(name, t)
}

// readAs returns = and the exact form of the value that the source reads from a text, or "" if it refuses the text.
func (r *rebuilder) readAs(t exactType, spelling string) string {
	key := t.declared + "\n" + spelling
	if form, isKnown := r.read[key]; isKnown {
		return form
	}

	var form *string
	if r.db.kind == postgres {
		_ = r.db.QueryRow("SELECT read_as($1, $2)", t.declared, spelling).Scan(&form) // it refuses invalid bytes
	} else {
		value := fmt.Sprintf("CONVERT(x'%x' USING utf8mb4)", spelling)
		if digits, isBinary := strings.CutPrefix(spelling, `\x`); isBinary {
			value = "x'" + hex.EncodeToString(fromHex(digits)) + "'"
		} else if _, err := strconv.ParseFloat(spelling, 64); err == nil && numberTypes.MatchString(t.declared) {
			value = spelling
		}

		// The table is in another database, so the pipeline does not see it.
		probe := "mysql.probe_" + r.db.name
		if r.try("SET sql_log_bin = 0; DROP TABLE IF EXISTS " + probe + "; CREATE TABLE " + probe + " (c " + t.declared + ") ENGINE MyISAM; " +
			"INSERT INTO " + probe + " VALUES (" + value + ")") {
			must(r.db.t, r.db.QueryRow("SELECT "+r.exactForm("c", t)+" FROM "+probe).Scan(&form))
		}
	}

	if r.read[key] = ""; form != nil {
		r.read[key] = "=" + *form
	}
	return r.read[key]
}

var numberTypes = regexp.MustCompile(`^(BIT|YEAR|FLOAT|DOUBLE)`)

func fromHex(digits string) []byte {
	decoded, _ := hex.DecodeString(digits) // what is no hexadecimal text gives a spelling that does not fit
	return decoded
}

// readAsJSON is like g.read, but gives arrays, maps and structs as JSON.
func readAsJSON(t *testing.T, g *target, table sourceTable) (rows []row) {
	_, folder, _ := strings.Cut(g.url, "://")
	var objects []string
	switch g.kind {
	case iceberg:
		objects = inDuckDB(t, fmt.Sprintf("SELECT to_json(t) FROM iceberg_scan('%s/%s/%s') t", folder, table.namespace, table.name))
	case delta, hudi:
		path := filepath.Join(t.TempDir(), "rows.parquet")
		must(t, testenv.CopyLakeTable(g.kind, filepath.Join(folder, table.namespace, table.name), path))
		objects = inDuckDB(t, "SELECT to_json(t) FROM '"+path+"' t")
	case mariaDB, mySQL:
		return readWithWholeFloats(t, g, table)
	case mongoDB:
		return readMongoDB(t, g, table)
	case elasticsearch:
		status, answer, err := g.server.Do(http.MethodPost, "/"+table.name+"/_search?size=100", "{}")
		var page struct {
			Hits struct {
				Hits []struct {
					Source json.RawMessage `json:"_source"`
				}
			}
		}
		if err != nil || status != http.StatusOK || json.Unmarshal(answer, &page) != nil {
			t.Fatalf("the search has given %d %.300s: %v", status, answer, err)
		}
		for _, hit := range page.Hits.Hits {
			objects = append(objects, string(hit.Source))
		}
	default:
		_, rows = g.read(table)
		return rows
	}

	for _, text := range objects {
		var object map[string]json.RawMessage
		must(t, json.Unmarshal([]byte(quoteNonFinite(text)), &object))
		for name, value := range object {
			if string(value) == "null" {
				delete(object, name)
			}
		}
		rows = append(rows, rowOfJSON(object))
	}
	return rows
}

// readMongoDB gives what is within an array or a document as JSON.
func readMongoDB(t *testing.T, g *target, table sourceTable) []row {
	client, err := mongo.Connect(options.Client().ApplyURI(g.url))
	must(t, err)
	defer func() { must(t, client.Disconnect(t.Context())) }()

	_, rows := g.read(table)
	for i, document := range documentsIn(t, client.Database("copy").Collection(table.name)) {
		for name := range rows[i] {
			if value := document.Lookup(name); value.Type == bson.TypeArray || value.Type == bson.TypeEmbeddedDocument {
				rows[i][name] = string(jsonOfBSON(value))
			} else if value.Type == bson.TypeNull {
				rows[i][name] = "null"
			}
		}
	}
	return rows
}

func jsonOfBSON(v bson.RawValue) json.RawMessage {
	var plain any
	switch v.Type {
	case bson.TypeArray:
		values, _ := v.Array().Values() // the server has sent valid BSON
		elements := []json.RawMessage{}
		for _, element := range values {
			elements = append(elements, jsonOfBSON(element))
		}
		plain = elements
	case bson.TypeEmbeddedDocument:
		elements, _ := v.Document().Elements()
		members := map[string]json.RawMessage{}
		for _, element := range elements {
			members[element.Key()] = jsonOfBSON(element.Value())
		}
		plain = members
	case bson.TypeBinary:
		_, plain = v.Binary()
	case bson.TypeDateTime:
		plain = v.Time().UTC().Format(time.RFC3339Nano)
	case bson.TypeDecimal128:
		plain = json.Number(v.Decimal128().String())
	default:
		_ = v.Unmarshal(&plain)
	}

	text, err := json.Marshal(plain)
	if err != nil { // it is NaN or infinite
		text, _ = json.Marshal(fmt.Sprint(plain))
	}
	return text
}

// readWithWholeFloats reads a table of MySQL, which would print only six digits of a FLOAT.
func readWithWholeFloats(t *testing.T, g *target, table sourceTable) (rows []row) {
	selected := []string{"t.*"}
	from := client{t: t, kind: g.kind, url: g.url}
	for _, r := range from.read("SELECT column_name FROM information_schema.columns WHERE table_schema = DATABASE() " +
		"AND data_type = 'float' AND table_name = '" + table.name + "'") {
		selected = append(selected, r[0]+" * 1e0 AS "+r[0])
	}

	address, err := url.Parse(g.url)
	must(t, err)
	db, err := sql.Open("mysql", "root@tcp("+address.Host+")"+address.Path)
	must(t, err)
	defer db.Close()

	_, rows = query(t, db, "SELECT "+strings.Join(selected, ", ")+" FROM "+table.name+" t")
	return rows
}

var stringOrNonFinite = regexp.MustCompile(`"(?:[^"\\]|\\.)*"|-?Infinity|NaN|-?\d*\.\d+(e[+-]?\d+)?`)

// quoteNonFinite makes valid JSON of that of DuckDB, which also writes fractions such as .5.
func quoteNonFinite(text string) string {
	return stringOrNonFinite.ReplaceAllStringFunc(text, func(found string) string {
		if found[0] == '"' {
			return found
		}
		return `"` + found + `"`
	})
}

// spellingsOf returns the texts for a source that a target's text may stand for. Bytes are \x and hexadecimal digits.
func spellingsOf(text string) (spellings []string) {
	// An array of PostgreSQL whose elements are all in quotes is nearly JSON.
	asJSON := text
	if strings.HasPrefix(text, `{"`) && strings.HasSuffix(text, "}") {
		asJSON = "[" + strings.ReplaceAll(text[1:len(text)-1], ",NULL", ",null") + "]"
	}

	var elements []json.RawMessage
	isArray := json.Unmarshal([]byte(asJSON), &elements) == nil && elements != nil

	for _, respell := range textReadings {
		if spellings = append(spellings, respell(text)); isArray {
			spellings = append(spellings, arrayLiteral(elements, respell, true), arrayLiteral(elements, respell, false))
		}
	}
	for _, spelling := range spellings {
		if strings.HasPrefix(spelling, "{") && strings.Contains(spelling, "),(") { // an array of boxes has semicolons
			spellings = append(spellings, strings.NewReplacer(`",`, `";`, "},", "};").Replace(spelling))
		}
	}
	return spellings
}

// arrayLiteral returns an array of PostgreSQL. With isNested, the arrays within it are further dimensions.
func arrayLiteral(elements []json.RawMessage, respell func(string) string, isNested bool) string {
	var parts []string
	for _, element := range elements {
		var inner []json.RawMessage
		switch text := rowOfJSON(map[string]json.RawMessage{"": element})[""]; {
		case string(element) == "null":
			parts = append(parts, "NULL")
		case isNested && element[0] == '[' && json.Unmarshal(element, &inner) == nil:
			parts = append(parts, arrayLiteral(inner, respell, true))
		default:
			parts = append(parts, `"`+strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(respell(text))+`"`)
		}
	}
	return "{" + strings.Join(parts, ",") + "}"
}

// textReadings has the ways in which a text is read.
var textReadings = func() []func(string) string {
	all := []func(string) string{func(text string) string { return text }, asSQLTime, asYearZero, asBitsNumber, asClock, asHstore, asShape, asInteger}
	all = append(all, func(text string) string { return asPointOfWKB(fromEscapes(asShape(text))) }, asMySQLPoint)
	for _, bytesOf := range []func(string) []byte{func(text string) []byte { return []byte(text) }, fromBase64, fromEscapes} {
		for _, spell := range []func([]byte) string{asBytes, asBits, asNumber, asMySQLShape, asPointOfWKB} {
			all = append(all, func(text string) string { return spell(bytesOf(text)) })
		}
	}
	return all
}()

func fromBase64(text string) []byte {
	decoded, _ := base64.StdEncoding.DecodeString(text)
	return decoded
}

var escapedByte = regexp.MustCompile(`\\x[0-9A-F]{2}`)

// fromEscapes reads bytes as DuckDB, PostgreSQL or Python prints them, or hexadecimal digits.
func fromEscapes(text string) []byte {
	if digits := strings.TrimPrefix(strings.TrimPrefix(text, "0x"), `\x`); len(fromHex(digits))*2 == len(digits) {
		return fromHex(digits)
	}
	return escapedByte.ReplaceAllFunc([]byte(text), func(found []byte) []byte { return fromHex(string(found[2:])) })
}

func asBytes(value []byte) string { return `\x` + hex.EncodeToString(value) }

func littleEndian(value []byte) *big.Int {
	reversed := bytes.Clone(value)
	slices.Reverse(reversed)
	return new(big.Int).SetBytes(reversed)
}

func asNumber(value []byte) string { return littleEndian(value).String() }

// asBits pads to the one length of bit strings that the types have, beside 1.
func asBits(value []byte) string {
	if len(value) > 1 {
		return fmt.Sprintf("%070b", littleEndian(value))
	}
	return littleEndian(value).Text(2)
}

// asMySQLShape puts the SRID of EWKB in front of its plain form.
func asMySQLShape(value []byte) string {
	const hasSRID = 0x20
	if len(value) < 9 || value[4]&hasSRID == 0 {
		return asBytes(slices.Concat(make([]byte, 4), value))
	}
	return asBytes(slices.Concat(value[5:9], value[:4], []byte{0}, value[9:]))
}

func asPointOfWKB(value []byte) string {
	const pointBytes = 21 // after MySQL's SRID
	if len(value) != pointBytes && len(value) != 4+pointBytes {
		return ""
	}

	value = value[len(value)-pointBytes:]
	coordinate := func(at int) float64 { return math.Float64frombits(binary.LittleEndian.Uint64(value[at:])) }
	return fmt.Sprintf("(%v,%v)", coordinate(5), coordinate(13))
}

// asMySQLPoint reads a point of PostgreSQL.
func asMySQLPoint(text string) string {
	var x, y float64
	if _, err := fmt.Sscanf(text, "(%g,%g)", &x, &y); err != nil {
		return ""
	}

	shape, _ := binary.Append([]byte{0, 0, 0, 0, 1, 1, 0, 0, 0}, binary.LittleEndian, [2]float64{x, y}) // floats have a fixed size
	return asBytes(shape)
}

// asShape reads an object with wkb and srid, or a text such as SRID=4326;0101…, as a shape of MySQL.
func asShape(text string) string {
	var shape struct {
		WKB  string
		SRID uint32
	}
	if _, err := fmt.Sscanf(text, "SRID=%d;%s", &shape.SRID, &shape.WKB); err == nil {
		shape.WKB = `\x` + shape.WKB
	} else if json.Unmarshal([]byte(text), &shape) != nil {
		return ""
	}

	wkb := fromBase64(shape.WKB)
	if strings.HasPrefix(shape.WKB, `\x`) {
		wkb = fromEscapes(shape.WKB)
	}
	return asBytes(append(binary.LittleEndian.AppendUint32(nil, shape.SRID), wkb...))
}

func asInteger(text string) string {
	return strings.NewReplacer("true", "1", "false", "0").Replace(text)
}

var isoYear = regexp.MustCompile(`^([+-]?\d{4,})(-\d\d-\d\d.*)`)

// asSQLTime reads ISO 8601, whose year 0 is 1 BC, and the era of DuckDB.
func asSQLTime(text string) string {
	if before, after, isBC := strings.Cut(text, " (BC)"); isBC {
		return before + after + " BC"
	}

	found := isoYear.FindStringSubmatch(text)
	if found == nil {
		return text
	}
	rest := strings.TrimSuffix(strings.TrimSuffix(strings.Replace(found[2], "T", " ", 1), "Z"), "+00")
	year, _ := strconv.Atoi(found[1])
	if year > 0 {
		return fmt.Sprintf("%04d%s", year, rest)
	}
	return fmt.Sprintf("%04d%s BC", 1-year, rest)
}

// asYearZero reads a date of the year 1 BC, which is 0 in MySQL.
func asYearZero(text string) string {
	if rest, isOfYear := strings.CutPrefix(strings.NewReplacer(" (BC)", "", " BC", "").Replace(text), "0001"); isOfYear && strings.Contains(text, "BC") {
		return "0000" + rest
	}
	return ""
}

// asBitsNumber reads a string of bits.
func asBitsNumber(text string) string {
	if n, isBits := new(big.Int).SetString(text, 2); isBits {
		return n.String()
	}
	return ""
}

// asClock reads microseconds.
func asClock(text string) string {
	micros, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return ""
	}

	sign := text[:strings.IndexAny(text, "0123456789")]
	micros = max(micros, -micros)
	return fmt.Sprintf("%s%02d:%02d:%02d.%06d", sign, micros/3600e6, micros/60e6%60, micros/1e6%60, micros%1e6)
}

func asHstore(text string) string {
	var members map[string]*string
	if json.Unmarshal([]byte(text), &members) != nil {
		return ""
	}

	var pairs []string
	quote := strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace
	for key, value := range members {
		if value == nil {
			pairs = append(pairs, `"`+quote(key)+`"=>NULL`)
		} else {
			pairs = append(pairs, `"`+quote(key)+`"=>"`+quote(*value)+`"`)
		}
	}
	return strings.Join(pairs, ",")
}
