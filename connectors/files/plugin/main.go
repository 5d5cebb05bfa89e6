// Command plugin is the connector plugin penstock-connector-files: the source for folders, SFTP and S3.
package main

import (
	"github.com/penstockio/penstock/connect-api/serve"
	"github.com/penstockio/penstock/connectors/files"
)

func main() { serve.Main(files.Source) }
