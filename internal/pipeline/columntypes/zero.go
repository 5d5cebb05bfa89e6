package columntypes

import connectapi "github.com/penstockio/penstock/connect-api"

// AppendZero appends the zero of a schema's type: 0, false, an empty value, or a struct of zeros and nulls.
func AppendZero(dst []byte, s *connectapi.Schema) []byte {
	switch {
	case s.Name() == connectapi.DecimalName:
		return connectapi.AppendBytes(dst, []byte{0})
	case s.Type() == connectapi.TypeFloat32:
		return connectapi.AppendFloat32(dst, 0)
	case s.Type() == connectapi.TypeFloat64:
		return connectapi.AppendFloat64(dst, 0)
	case s.Type() != connectapi.TypeStruct:
		return connectapi.AppendInt(dst, 0) // false and empty values have the same encoding
	}

	for _, field := range s.Fields() {
		if field.Schema.Optional() {
			dst = connectapi.AppendNull(dst)
		} else {
			dst = AppendZero(dst, field.Schema)
		}
	}
	return dst
}
