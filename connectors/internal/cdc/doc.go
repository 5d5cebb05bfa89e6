// Package cdc contains the parts of change data capture that do not depend on the kind of database.
package cdc
