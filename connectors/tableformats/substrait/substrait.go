// Package substrait takes the place of the module github.com/substrait-io/substrait in the Iceberg plugin.
//
// That module has the definitions of Substrait's functions as YAML files. iceberg-go parses all of them while it is initialized,
// which takes most of the time of the plugin's start. It needs them only to filter the rows of a scan, and the plugin reads data
// files with its own code. So this module defines no function, and a scan of iceberg-go that filters rows returns an error.
package substrait

import "embed"

//go:embed extensions
var extensions embed.FS

// GetSubstraitExtensionsFS returns the definitions, which are in the folder extensions.
func GetSubstraitExtensionsFS() embed.FS { return extensions }
