// Package server connects to MySQL and MariaDB, and asks them what the connector needs to know: about their settings,
// their logs and their tables. It hides the differences between the two, and between their versions.
package server
