// Package config defines the settings of the MySQL source, checks them, and says which tables they capture. It needs no
// server.
package config
