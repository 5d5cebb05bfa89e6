package registry

import (
	"strings"
	"unicode"

	"github.com/penstockio/penstock/runtime/schemas"
)

// DefaultContext is the context of subjects that name none.
const DefaultContext = "."

// EveryContext is the beginning of a [Filter.Prefix] that selects the subjects of all contexts.
const EveryContext = ":*:"

// subjectName is the name of a subject with its context. In calls and in the topic it is written :.context:name, or
// just name in the default context. A subject without a name stands for the whole context, which can have settings.
type subjectName struct {
	context string // begins with a dot
	name    string
}

func parseSubject(text string) subjectName {
	if rest, ok := strings.CutPrefix(text, ":."); ok {
		context, name, _ := strings.Cut(rest, ":")
		return subjectName{"." + context, name}
	}
	return subjectName{DefaultContext, text}
}

// Qualify returns the name of a subject with a context, unless it has one already. The context may be written name,
// .name or :.name:.
func Qualify(context, subject string) string {
	if strings.HasPrefix(subject, ":.") || strings.HasPrefix(subject, EveryContext) {
		return subject
	}
	context = strings.Trim(context, ":")
	return subjectName{"." + strings.TrimPrefix(context, "."), subject}.String()
}

func (s subjectName) String() string {
	if s.context == DefaultContext {
		return s.name
	}
	return ":" + s.context + ":" + s.name
}

// isContext reports whether the name stands for a whole context.
func (s subjectName) isContext() bool { return s.name == "" }

// globalSettings is the subject of the settings that hold for all contexts.
var globalSettings = subjectName{DefaultContext, ""}

// checkSubject parses the name of a subject. It returns an error if no schema can be registered under that name.
func checkSubject(text string) (subjectName, error) {
	s := parseSubject(text)
	isReserved := s.name == "__GLOBAL" || s.name == "__EMPTY"
	if s.name == "" || isReserved || strings.ContainsFunc(text, unicode.IsControl) {
		return s, schemas.Errorf(schemas.InvalidSubject,
			"The specified subject '%s' is not a valid subject. Subjects must not be empty or have control "+
				"characters.",
			text)
	}
	return s, nil
}
