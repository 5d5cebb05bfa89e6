//go:build !linux && !darwin

package store

import (
	"errors"
	"os"
)

// Local files have no labels on this system.

func setLabel(*os.File, string) error { return errors.ErrUnsupported }

func readLabel(*os.File) string { return "" }
