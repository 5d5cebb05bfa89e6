//go:build !linux && !darwin

package store

import (
	"errors"
	"os"
)

// Local files have no labels on this system.

func SetLabel(*os.File, string) error { return errors.ErrUnsupported }

func ReadLabel(*os.File) string { return "" }
