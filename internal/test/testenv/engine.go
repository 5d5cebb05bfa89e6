package testenv

// The tests of a sink call replica.Open without the program of its plugin, which would bring the engine with it.
import _ "github.com/penstockio/penstock/internal/pipeline/sink"
