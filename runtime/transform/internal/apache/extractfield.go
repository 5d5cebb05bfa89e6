package apache

import (
	"errors"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/transform/internal/smt"
)

type extractFieldConfig struct {
	Field  string `connect:"field,required" doc:"Name of the field."`
	Syntax string `connect:"field.syntax.version,default=V1,suggest=V1|V2" doc:"With V2, field is a path with dots, in which a name that has dots stands in backticks."`
	smt.NullConfig
}

type extractField struct {
	part  smt.Part
	path  []string
	nulls smt.NullConfig
}

func newExtractField(part smt.Part, cfg extractFieldConfig) (smt.Transform, error) {
	path := []string{cfg.Field}
	if cfg.Syntax == "V2" {
		var err error
		if path, err = splitPath(cfg.Field); err != nil {
			return nil, smt.Invalid("field", cfg.Field, err.Error())
		}
	}
	return &extractField{part: part, path: path, nulls: cfg.NullConfig}, nil
}

// splitPath splits a path in the syntax of KIP-821. A name in backticks ends with a backtick that is not escaped, and
// after which comes a dot or nothing.
func splitPath(text string) ([]string, error) {
	var path []string
	for rest := text + "."; rest != ""; {
		var name string
		if !strings.HasPrefix(rest, "`") {
			name, rest, _ = strings.Cut(rest, ".")
			path = append(path, name)
			continue
		}

		rest = rest[1:]
		for isEscaped := true; isEscaped; {
			piece, after, isClosed := strings.Cut(rest, "`.")
			if !isClosed {
				return nil, errors.New("a backtick is not closed")
			}
			if piece, isEscaped = strings.CutSuffix(piece, `\`); isEscaped {
				piece += "`."
			}
			name, rest = name+piece, after
		}
		path = append(path, name)
	}
	return path, nil
}

// Shape implements [smt.Shaper].
func (t *extractField) Shape() connectapi.RecordShape {
	if t.part == smt.Value && len(t.path) == 1 && t.path[0] == "after" { // the row of a change event, as it is
		return connectapi.RecordShape{Markers: &connectapi.DeleteMarkers{}}
	}
	return connectapi.RecordShape{}
}

func (t *extractField) Apply(r *smt.Record) (keep bool, err error) {
	v := t.part.Of(r)
	for _, name := range t.path {
		if *v, err = t.nulls.Field(*v, name); err != nil {
			return false, err
		}
	}
	return true, nil
}
