package testenv

import (
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"testing"

	"github.com/penstockio/penstock/internal/test/tier"
)

// Seed returns the seed for the random numbers of a test, and logs it. In CI it is a fixed number, and in the tiers
// Chaos, Seeds and Clients a new one each time. To repeat a failure, set PENSTOCK_TEST_SEED to the seed that was logged.
func Seed(t testing.TB) uint64 {
	t.Helper()
	seed := uint64(1796017368423061408) // it has found a bug
	if v := os.Getenv("PENSTOCK_TEST_SEED"); v != "" {
		n, err := strconv.ParseUint(v, 10, 64)
		if err != nil {
			t.Fatalf("PENSTOCK_TEST_SEED=%q: %v", v, err)
		}
		seed = n
	} else if variesSeeds() {
		seed = rand.Uint64()
	}
	t.Logf("PENSTOCK_TEST_SEED=%d", seed)
	return seed
}

// Rounds returns how many rounds a random test should do: many if its seed is set or new, and otherwise few,
// since they are the same each time.
func Rounds(few, many int) int {
	if os.Getenv("PENSTOCK_TEST_SEED") == "" && !variesSeeds() {
		return few
	}
	return many
}

func variesSeeds() bool {
	return slices.Contains([]tier.Tier{tier.Chaos, tier.Seeds, tier.Clients}, tier.Tier(os.Getenv(tier.Variable)))
}
