package client

import (
	"fmt"
	"os"
	"regexp"
	"strings"
)

// EnvironmentReference matches ${ENV:NAME}, and its escaped form with two dollar signs.
var EnvironmentReference = regexp.MustCompile(`\$?\$\{ENV:(\w+)\}`)

// ExpandEnvironment replaces ${ENV:X} by the variable X, and $${ENV:X} by ${ENV:X}. It also returns the values it used.
func ExpandEnvironment(text string) (expanded string, values []string, err error) {
	expanded = EnvironmentReference.ReplaceAllStringFunc(text, func(reference string) string {
		if strings.HasPrefix(reference, "$$") {
			return reference[1:]
		}

		name := EnvironmentReference.FindStringSubmatch(reference)[1]
		value, isSet := os.LookupEnv(name)
		if !isSet {
			err = fmt.Errorf("set the environment variable %s, or write $%s to leave it to the worker", name, reference)
		}
		values = append(values, value)
		return value
	})
	return expanded, values, err
}
