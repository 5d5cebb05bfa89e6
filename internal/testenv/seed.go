package testenv

import (
	"os"
	"strconv"
	"testing"
)

// Seed returns the seed for the random numbers of a test, and logs it. It is the environment variable PENSTOCK_TEST_SEED,
// or a fixed number if that is not set. So make test does the same each time, while make chaos sets another seed each
// time. To repeat a failure, set the seed that was logged.
func Seed(t testing.TB) uint64 {
	t.Helper()
	seed := uint64(1796017368423061408) // it has found a bug
	if v := os.Getenv("PENSTOCK_TEST_SEED"); v != "" {
		n, err := strconv.ParseUint(v, 10, 64)
		if err != nil {
			t.Fatalf("PENSTOCK_TEST_SEED=%q: %v", v, err)
		}
		seed = n
	}
	t.Logf("PENSTOCK_TEST_SEED=%d", seed)
	return seed
}

// Rounds returns how many rounds a random test should do: many if a seed is set, as in make chaos, and otherwise few,
// since they are the same each time.
func Rounds(few, many int) int {
	if os.Getenv("PENSTOCK_TEST_SEED") == "" {
		return few
	}
	return many
}
