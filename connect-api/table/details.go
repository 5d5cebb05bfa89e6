package table

import "slices"

// Details is a set of the ways in which two equal values can differ, such as 1.5 and 1.50. Each target keeps some of them, and a
// comparison with that target has to see exactly those.
type Details uint16

// The details. Their numbers are part of the plugin protocol.
const (
	KeepsScale         Details = 1 << iota // the zeros at the end of a Decimal without a fixed scale
	KeepsShortScale                        // those zeros, up to the 34 digits of a Decimal128
	KeepsNegativeZero                      // the sign of a float that is 0
	KeepsSRID                              // the reference system of a Geometry
	KeepsProjectedSRID                     // that reference system, unless [IsInDegrees] is true for it

	KeepsJSONText      // each byte of JSON
	KeepsJSONTokens    // each byte of JSON but the spaces between its tokens
	KeepsJSONOrder     // the order of the members
	KeepsJSONRepeats   // with that order, each of several members with the same name, and not only the value of the last
	KeepsJSONDigits    // all significant digits of its numbers
	KeepsJSONScale     // those digits and the zeros after them, as in PostgreSQL's jsonb
	KeepsJSONFractions // whether a whole number is written as an integer, or like 1.0

	// KeepsJSON has all details of JSON.
	KeepsJSON = KeepsJSONText | KeepsJSONTokens | KeepsJSONOrder | KeepsJSONRepeats |
		KeepsJSONDigits | KeepsJSONScale | KeepsJSONFractions

	// KeepsAll has the details of a target that stores each value as it is.
	KeepsAll = KeepsScale | KeepsNegativeZero | KeepsSRID | KeepsJSONText

	// KeepsAllButSpaces has the details of a target that embeds JSON in other JSON, as [JSONOptions.EmbedsJSON] does.
	KeepsAllButSpaces = KeepsAll&^KeepsJSONText | KeepsJSONTokens
)

// Has reports whether the set has one of some details.
func (d Details) Has(some Details) bool { return d&some != 0 }

// WithDetails returns a copy of the type that has those of some details which concern it or its parts.
func (t *Type) WithDetails(kept Details) *Type {
	detailed := *t
	detailed.Details = 0

	// A part that was inferred from JSON is embedded in its parent, and loses whatever the parent's JSON loses.
	withPart := func(part *Type) *Type {
		if part.IsJSONText() {
			return part
		}
		part = part.WithDetails(kept)
		detailed.Details |= part.Details
		return part
	}

	switch t.Kind {
	case Decimal:
		if !t.HasScale && !t.IsText() {
			detailed.Details = kept & (KeepsScale | KeepsShortScale)
		}
	case Float32, Float64:
		if !t.IsText() {
			detailed.Details = kept & KeepsNegativeZero
		}
	case Geometry:
		detailed.Details = kept & (KeepsSRID | KeepsProjectedSRID)
	case JSON:
		detailed.Details = kept & KeepsJSON
		if t.IsJSONText() && kept.Has(KeepsJSONText) { // a JSONEncoder always embeds it
			detailed.Details = KeepsJSONTokens
		}
	case Array, Map:
		detailed.Elem = withPart(t.Elem)
	case Struct:
		detailed.Fields = slices.Clone(t.Fields)
		for i, f := range t.Fields {
			detailed.Fields[i].Type = withPart(f.Type)
		}
	}
	return &detailed
}

// HasDetails reports whether two equal values of the type can differ in [Details].
func (t *Type) HasDetails() bool { return t.WithDetails(KeepsAll).Details != 0 }

// otherGeographicSystems are common reference systems in degrees outside of EPSG's block for them: NAD83(2011), JGD2011, GDA2020
// and ETRS89 in three dimensions.
var otherGeographicSystems = []int64{6318, 6668, 7844, 4937, 4979}

// IsInDegrees reports whether a reference system has longitudes and latitudes. 0 stands for none, which most users mean so.
func IsInDegrees(srid int64) bool {
	return srid == 0 || 4000 < srid && srid < 4900 || slices.Contains(otherGeographicSystems, srid)
}
