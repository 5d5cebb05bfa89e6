// Package yamlfile parses the YAML in which users write settings.
//
// YAML gives a meaning to a value that begins with !, &, * or #, as passwords often do, and parsers then drop the value
// or repeat it in an error. This package names the setting instead, and never its value.
package yamlfile
