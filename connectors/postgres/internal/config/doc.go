// Package config defines the settings of the PostgreSQL source, checks them, and says which tables they capture.
package config
