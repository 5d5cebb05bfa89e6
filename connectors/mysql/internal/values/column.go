package values

import (
	"fmt"
	"strconv"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/internal/relational/types"
	"github.com/penstockio/penstock/connectors/mysql/internal/charset"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
	"github.com/penstockio/penstock/internal/pipeline/columntypes"
)

// family is a group of column types whose values are handled alike.
type family int

const (
	unknownFamily family = iota
	integerFamily
	yearFamily
	floatFamily
	decimalFamily
	bitFamily
	dateFamily // DATE, DATETIME and TIMESTAMP
	timeFamily
	textFamily
	binaryFamily
	enumFamily
	setFamily
	jsonFamily // only of MySQL
	geometryFamily
	vectorFamily
	identifierFamily // MariaDB's UUID, INET4 and INET6
)

func familyOf(c *schema.Column) family {
	switch c.Type {
	case "tinyint", "smallint", "mediumint", "int", "bigint":
		return integerFamily
	case "year":
		return yearFamily
	case "float", "double":
		return floatFamily
	case "decimal":
		return decimalFamily
	case "bit":
		return bitFamily
	case "date", "datetime", "timestamp":
		return dateFamily
	case "time":
		return timeFamily
	case "char", "varchar", "tinytext", "text", "mediumtext", "longtext":
		return textFamily
	case "binary", "varbinary", "tinyblob", "blob", "mediumblob", "longblob":
		return binaryFamily
	case "enum":
		return enumFamily
	case "set":
		return setFamily
	case "json":
		return jsonFamily
	case "geometry", "point", "linestring", "polygon", "multipoint", "multilinestring", "multipolygon",
		"geometrycollection", "geomcollection":
		return geometryFamily
	case "vector":
		return vectorFamily
	case "uuid", "inet4", "inet6":
		return identifierFamily
	default:
		return unknownFamily
	}
}

// column is a selected column with its schema. It does not change after prepare.
type column struct {
	schema.Column // a copy, which a converter may change

	index    int // among all columns of the table
	isInKey  bool
	fullName string // database.table.column
	options  *Options
	modes    modes
	onNotice func(column, what string) error

	family  family
	charset *charset.Decoder
	digits  int // after the point, in values

	// These are set by converters.
	isFlag       bool            // an integer says only whether it differs from zero
	fallbackDate *types.DateTime // replaces dates that are not valid

	replacesZeroDates bool // by fallbackDate, or else by null

	schema     *connectapi.Schema
	schemaType connectapi.Type
	fallback   []byte // the encoded field that stands for a missing value
}

// maxTimeDigits is the highest precision of temporal types.
const maxTimeDigits = 6

// prepare chooses the schema and the fallback.
func (c *column) prepare() error {
	if err := c.resolveType(); err != nil {
		return fmt.Errorf("%w: leave the column out with column.exclude.list", err)
	}

	builder, err := c.chooseSchema()
	if err != nil {
		return err
	}
	if c.IsNullable {
		builder.Optional()
	}
	if c.options.IncludeComments && c.Comment != "" {
		builder.Doc(c.Comment)
	}

	// The encoders need a schema, so the default is added in a second step.
	if c.schema, err = builder.Build(); err != nil {
		return err
	}
	c.schemaType = c.schema.Type()

	defaultValue := c.encodeDefault()
	if c.schema, err = builder.BuildWithDefault(c.asSchemaDefault(defaultValue)); err != nil {
		return err
	}

	switch {
	case c.IsNullable:
		c.fallback = connectapi.AppendNull(nil)
	case defaultValue != nil:
		c.fallback = defaultValue
	default:
		c.fallback = c.encodeZero()
	}

	c.onNotice = c.options.OnNotice // only now, because a default causes no notice
	return nil
}

// resolveType sets family, and what the encoders of that family need.
func (c *column) resolveType() (err error) {
	c.family, c.digits = familyOf(&c.Column), max(c.Scale, 0)

	switch c.family {
	case unknownFamily:
		return fmt.Errorf("type %s is not known", c.Type)
	case bitFamily:
		c.Length = min(max(c.Length, 1), 64)
	case dateFamily, timeFamily:
		c.digits = min(c.digits, maxTimeDigits)
	case enumFamily, setFamily:
		c.Labels = validLabels(c.Labels)
	case geometryFamily:
		c.IsNullable = c.IsNullable || c.Type != "point" // Debezium's schema Geometry is always optional
	case textFamily:
		if c.Charset == "binary" {
			c.family = binaryFamily
		}
		c.charset, err = charset.Lookup(c.Charset)
	}
	return err
}

func (c *column) chooseSchema() (*connectapi.Builder, error) {
	for _, converter := range c.options.Converters {
		if builder, err := converter.apply(c); builder != nil || err != nil {
			return builder, err
		}
	}
	return c.standardSchema(), nil
}

func (c *column) standardSchema() *connectapi.Builder {
	switch c.family {
	case integerFamily:
		return c.integerSchema()
	case yearFamily:
		return types.Semantic(connectapi.TypeInt32, "time.Year")
	case floatFamily:
		if c.Type == "float" && c.Scale == schema.NoLength {
			return connectapi.NewSchema(connectapi.TypeFloat32)
		}
		return connectapi.NewSchema(connectapi.TypeFloat64)
	case decimalFamily:
		return c.modes.decimal.Schema(c.Length, c.digits)
	case bitFamily:
		if c.Length == 1 {
			return connectapi.NewSchema(connectapi.TypeBoolean)
		}
		return types.Semantic(connectapi.TypeBytes, "data.Bits").Parameter("length", strconv.Itoa(c.Length))
	case dateFamily:
		return c.dateSchema()
	case timeFamily:
		if c.options.MarksLongTimes {
			return c.modes.time.TimeSchema().Parameter(table.BeyondDayParameter, "true")
		}
		return c.modes.time.TimeSchema()
	case binaryFamily:
		return c.modes.binary.Schema()
	case enumFamily:
		return types.Semantic(connectapi.TypeString, "data.Enum").Parameter("allowed", joinLabels(c.Labels))
	case setFamily:
		return types.Semantic(connectapi.TypeString, "data.EnumSet").Parameter("allowed", joinLabels(c.Labels))
	case geometryFamily:
		return c.geometrySchema()
	case vectorFamily:
		return connectapi.NewArray(connectapi.Float32Schema).Name("io.debezium.data.FloatVector").Version(1)
	}

	if c.Type == "uuid" {
		return types.Semantic(connectapi.TypeString, "data.Uuid")
	}
	if c.family == jsonFamily || c.IsJSON {
		return types.Semantic(connectapi.TypeString, "data.Json")
	}
	return connectapi.NewSchema(connectapi.TypeString)
}

func (c *column) integerSchema() *connectapi.Builder {
	switch {
	case c.Type == "tinyint" && !c.IsUnsigned && c.options.TinyintAsInt8:
		return connectapi.NewSchema(connectapi.TypeInt8)
	case c.Type == "tinyint", c.Type == "smallint" && !c.IsUnsigned:
		return connectapi.NewSchema(connectapi.TypeInt16)
	case c.Type == "smallint", c.Type == "mediumint", c.Type == "int" && !c.IsUnsigned:
		return connectapi.NewSchema(connectapi.TypeInt32)
	case c.Type == "bigint" && c.IsUnsigned && c.modes.isUnsignedPrecise:
		return types.DecimalPrecise.Schema(20, 0)
	default:
		return connectapi.NewSchema(connectapi.TypeInt64)
	}
}

func (c *column) dateSchema() *connectapi.Builder {
	switch c.Type {
	case "date":
		return c.modes.time.DateSchema()
	case "datetime":
		return c.modes.time.TimestampSchema(c.digits)
	default:
		return c.modes.time.ZonedSchema()
	}
}

func (c *column) geometrySchema() *connectapi.Builder {
	if c.Type == "point" {
		return types.Semantic(connectapi.TypeStruct, "data.geometry.Point").Doc("Geometry (POINT)").
			Field("x", connectapi.Float64Schema).
			Field("y", connectapi.Float64Schema).
			Field("wkb", connectapi.OptionalBytesSchema).
			Field("srid", connectapi.OptionalInt32Schema)
	}

	return types.Semantic(connectapi.TypeStruct, "data.geometry.Geometry").Doc("Geometry").
		Field("wkb", connectapi.BytesSchema).
		Field("srid", connectapi.OptionalInt32Schema)
}

// validLabels returns labels as valid UTF-8. With the character set binary, they may contain any bytes.
func validLabels(labels []string) []string {
	valid := make([]string, len(labels))
	for i, label := range labels {
		text, _ := charset.UTF8.Append(nil, []byte(label))
		valid[i] = string(text)
	}
	return valid
}

var labelEscaper = strings.NewReplacer(`\`, `\\`, `,`, `\,`)

func joinLabels(labels []string) string {
	escaped := make([]string, len(labels))
	for i, label := range labels {
		escaped[i] = labelEscaper.Replace(label)
	}
	return strings.Join(escaped, ",")
}

// asSchemaDefault returns an encoded field in the form of a whole value. Structs and arrays have no default.
func (c *column) asSchemaDefault(field []byte) []byte {
	if field == nil {
		return nil
	}

	switch c.schemaType {
	case connectapi.TypeStruct, connectapi.TypeArray:
		return nil
	case connectapi.TypeString, connectapi.TypeBytes:
		reader := connectapi.NewReader(field)
		return append([]byte{}, reader.Bytes()...)
	default:
		return field
	}
}

var epoch = types.DateTime{Year: 1970, Month: 1, Day: 1}

// encodeZero returns the zero of the column's type. Every mode can hold it.
func (c *column) encodeZero() (zero []byte) {
	switch {
	case c.Type == "timestamp":
		zero = c.modes.time.AppendZoned(nil, epoch, 0)
	case c.family == dateFamily:
		zero, _ = c.appendDate(nil, epoch)
	case c.family == timeFamily, c.family == decimalFamily:
		zero, _ = c.appendNumberLiteral(nil, "0")
	default:
		zero = columntypes.AppendZero(nil, c.schema)
	}
	return zero
}
