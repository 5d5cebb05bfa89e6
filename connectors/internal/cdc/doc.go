// Package cdc keeps a type at the path under which it was released. The driver is in connect-api/cdc.
package cdc

import driver "github.com/penstockio/penstock/connect-api/cdc"

// Config has the driver's keys. It is the type of an embedded field in the exported Config of the MySQL and PostgreSQL
// sources.
type Config driver.Config
