package values

import (
	"fmt"
	"strconv"
	"strings"
)

// Type is a type of the database. It must not change after a codec was made with it.
type Type struct {
	OID       uint32
	Name      string // without the schema, such as int4 or _text
	Extension string // that it belongs to; empty if none

	Base     *Type // of a domain
	Modifier int32 // that a domain gives to its base

	Element   *Type // of an array
	Delimiter byte  // between the elements of an array

	IsEnum bool
	Labels []string // of an enum, in their order

	currencyDigits int // that the text of money has after the point
	isDropped      bool
}

// DroppedType returns a type that no longer exists, by the name that the stream has for it. For a domain, that is the
// name of its base. If the name is not one of a type with a mapping, the values are sent as strings.
func DroppedType(oid uint32, name string) *Type {
	elementName, isArray := strings.CutPrefix(name, "_")
	if !hasMapping(elementName) || elementName == "money" { // the digits of the currency are not known here
		return &Type{OID: oid, Name: name, isDropped: true}
	}

	base := &Type{Name: elementName}
	if isArray {
		base = &Type{Name: name, Element: base, Delimiter: ','}
		if elementName == "geometry" || elementName == "geography" {
			base.Delimiter = ':'
		}
	}
	return &Type{OID: oid, Name: name, Base: base, Modifier: noModifier}
}

// firstAssignedOID is where the OIDs end that are fixed in PostgreSQL's source code.
const firstAssignedOID = 10000

// noModifier is the modifier of a type without a length or a precision.
const noModifier = -1

// extensionOfType has the types of extensions that have a mapping.
var extensionOfType = map[string]string{
	"citext":    "citext",
	"geography": "postgis",
	"geometry":  "postgis",
	"halfvec":   "vector",
	"hstore":    "hstore",
	"isbn":      "isn",
	"ltree":     "ltree",
	"sparsevec": "vector",
	"vector":    "vector",
}

// knownName returns the name of a type of PostgreSQL or of a known extension. It is empty for a user's own type, which
// may have the same name.
func (t *Type) knownName() string {
	isOfExtension := t.Extension != "" && t.Extension == extensionOfType[t.Name]
	if !t.isDropped && (t.OID < firstAssignedOID || isOfExtension) {
		return t.Name
	}
	return ""
}

// withoutDomains returns the type that is below all domains, and the modifier that applies to it.
func (t *Type) withoutDomains(modifier int32) (*Type, int32) {
	for ; t.Base != nil; t = t.Base {
		if modifier < 0 {
			modifier = t.Modifier
		}
	}
	return t, modifier
}

// typesQuery selects types and those that they refer to. Types such as point and int2vector have an element too, but
// they are not printed as arrays.
const typesQuery = `
WITH RECURSIVE wanted(oid) AS (
	SELECT pg_catalog.unnest('{%s}'::pg_catalog.oid[])
	UNION
	SELECT pg_catalog.unnest(ARRAY[t.typbasetype, t.typelem]) FROM wanted w JOIN pg_catalog.pg_type t ON t.oid = w.oid
)
SELECT t.oid, t.typname, t.typtype, t.typtypmod, t.typbasetype, element.oid, element.typdelim, x.extname,
	pg_catalog.scale(0::pg_catalog.money::pg_catalog.numeric)
FROM wanted w
JOIN pg_catalog.pg_type t ON t.oid = w.oid
LEFT JOIN pg_catalog.pg_type element ON element.oid = t.typelem AND element.typarray = t.oid
LEFT JOIN pg_catalog.pg_depend d
	ON d.classid = 'pg_catalog.pg_type'::pg_catalog.regclass AND d.objid = t.oid AND d.deptype = 'e'
LEFT JOIN pg_catalog.pg_extension x ON x.oid = d.refobjid`

// These are the columns of typesQuery.
const (
	oidColumn = iota
	nameColumn
	kindColumn
	modifierColumn
	baseColumn
	elementColumn
	delimiterColumn
	extensionColumn
	currencyDigitsColumn
	typeColumnCount
)

const labelsQuery = `
SELECT enumtypid, enumlabel FROM pg_catalog.pg_enum WHERE enumtypid IN (%s) ORDER BY enumtypid, enumsortorder`

// ReadTypes reads types and all that they refer to from the catalog, with at most two queries. A type that no longer
// exists is missing in the result. query returns rows of texts, with NULL as an empty text. Its session must have the
// same lc_monetary as those that print the values.
func ReadTypes(query func(sql string) ([][]string, error), oids []uint32) (map[uint32]*Type, error) {
	if len(oids) == 0 {
		return map[uint32]*Type{}, nil
	}

	rows, err := query(fmt.Sprintf(typesQuery, joinOIDs(oids)))
	if err != nil {
		return nil, fmt.Errorf("reading types from pg_type: %w", err)
	}
	byText, err := parseTypes(rows)
	if err != nil {
		return nil, fmt.Errorf("reading types from pg_type: %w", err)
	}
	if err := readLabels(query, byText); err != nil {
		return nil, fmt.Errorf("reading the labels of enums from pg_enum: %w", err)
	}

	byOID := make(map[uint32]*Type, len(byText))
	for _, t := range byText {
		byOID[t.OID] = t
	}
	return byOID, nil
}

// parseTypes returns the rows of typesQuery as types, by the text of their OIDs.
func parseTypes(rows [][]string) (map[string]*Type, error) {
	byText := make(map[string]*Type, len(rows))
	for _, row := range rows {
		t, err := parseType(row)
		if err != nil {
			return nil, err
		}
		byText[row[oidColumn]] = t
	}

	for _, row := range rows {
		t := byText[row[oidColumn]]
		t.Base, t.Element = byText[row[baseColumn]], byText[row[elementColumn]]
	}
	return byText, nil
}

func parseType(row []string) (*Type, error) {
	if len(row) != typeColumnCount {
		return nil, fmt.Errorf("a row has %d columns instead of %d", len(row), typeColumnCount)
	}

	oid, err := strconv.ParseUint(row[oidColumn], 10, 32)
	if err != nil {
		return nil, err
	}
	modifier, err := strconv.ParseInt(row[modifierColumn], 10, 32)
	if err != nil {
		return nil, err
	}

	t := &Type{
		OID:       uint32(oid),
		Name:      row[nameColumn],
		Extension: row[extensionColumn],
		Modifier:  int32(modifier),
		IsEnum:    row[kindColumn] == "e",
	}
	if delimiter := row[delimiterColumn]; delimiter != "" {
		t.Delimiter = delimiter[0]
	}
	if t.knownName() == "money" {
		t.currencyDigits, err = strconv.Atoi(row[currencyDigitsColumn])
	}
	return t, err
}

func readLabels(query func(sql string) ([][]string, error), byText map[string]*Type) error {
	var enums []uint32
	for _, t := range byText {
		if t.IsEnum {
			enums = append(enums, t.OID)
		}
	}
	if len(enums) == 0 {
		return nil
	}

	rows, err := query(fmt.Sprintf(labelsQuery, joinOIDs(enums)))
	if err != nil {
		return err
	}
	for _, row := range rows {
		if len(row) != 2 || byText[row[0]] == nil {
			return fmt.Errorf("the row %q was not asked for", row)
		}
		enum := byText[row[0]]
		enum.Labels = append(enum.Labels, row[1])
	}
	return nil
}

func joinOIDs(oids []uint32) string {
	texts := make([]string, len(oids))
	for i, oid := range oids {
		texts[i] = strconv.FormatUint(uint64(oid), 10)
	}
	return strings.Join(texts, ",")
}
