package tablestream

import (
	"strconv"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// FloatVectorName is the name of the schema of a vector, which is an array of Float32.
const FloatVectorName = "io.debezium.data.FloatVector"

// DimensionsParameter is set in the schema of a column that a target should store as a vector, if it has such a type.
const DimensionsParameter = "penstock.dimensions"

// DimensionsOf returns the value of [DimensionsParameter], or 0.
func DimensionsOf(s *connectapi.Schema) int {
	text, _ := s.Parameter(DimensionsParameter)
	dimensions, _ := strconv.Atoi(text)
	return dimensions
}
